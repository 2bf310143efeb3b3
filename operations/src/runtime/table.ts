/**
 * The steps around a VM, outermost first. A node leaves the cluster from the top down, its VM is replaced, and it joins
 * from the bottom up. Everything that names a step reads this table.
 */
export const LIFECYCLE = [
  // Takes the rollout lease and checks the cluster; at the end runs the health checks and releases the lease.
  { step: 'turn', resource: 'HealthGate', leaving: 'preflight', joining: 'health' },
  { step: 'drain', resource: 'NodeDrain', leaving: 'drain', joining: 'uncordon' },
  { step: 'evacuation', resource: 'LinstorEvacuation', leaving: 'evacuate', joining: 'restore' },
  // Only control planes have this one.
  { step: 'etcd', resource: 'EtcdMembership', leaving: 'etcd leave', joining: 'etcd join' },
  // Checks that the VM is the planned one, right before it is deleted; waits until the new node is Ready.
  { step: 'gate', resource: 'NodeReady', leaving: 'last check', joining: 'join' },
] as const;

/** Name of a step in states: it never changes. `turn` and `gate` are earlier names of HealthGate and NodeReady. */
export type LifecycleStep = (typeof LIFECYCLE)[number]['step'];

/** Phases of a node's replacement, as the run log has them. */
export type LeavingPhase = (typeof LIFECYCLE)[number]['leaving'];
export type JoiningPhase = (typeof LIFECYCLE)[number]['joining'];

/** The steps of a node with this role, in the order in which it leaves. */
export function stepsOf(role: 'controlplane' | 'worker'): LifecycleStep[] {
  return LIFECYCLE.map(({ step }) => step).filter((step) => step !== 'etcd' || role === 'controlplane');
}

/** Type token of a step's resource. */
export function lifecycleType(step: LifecycleStep): string {
  return typeToken(entryOf(step).resource);
}

export function typeToken(resource: string): string {
  return `pulumi-nodejs:dynamic/prox-ops:${resource}`;
}

export function entryOf(step: LifecycleStep): (typeof LIFECYCLE)[number] {
  const entry = LIFECYCLE.find((candidate) => candidate.step === step);
  if (!entry) throw new Error(`expected a lifecycle step, found ${step}`);
  return entry;
}

/** The phases of a change that keeps the VM. */
export type InPlacePhase = LeavingPhase | JoiningPhase | 'pull' | 'etcd quorum' | 'change' | 'configure' | 'roll back';
export type Phase = InPlacePhase | 'delete VM' | 'create VM';
