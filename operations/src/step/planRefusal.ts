import type { LifecycleInputs } from '../runtime/contract.js';
import { type Environment, runContext } from '../runtime/runContext.js';
import type { Settled } from './step.js';

/** Nodes that this update replaces. A provider host serves exactly one preview or update. */
const announced = new Set<string>();
/** Nodes that joined without the LINSTOR guard that the stack file now asks for. */
const unguarded = new Set<string>();

/**
 * Call for each node that this update would replace or upgrade. The engine replaces nodes in parallel, and one failed
 * step stops the whole update. So only one node is allowed, or the workers of the run's batch.
 * @throws Error for any other node, already in the preview.
 */
export function announceReplacement(node: string, env: Environment = process.env): void {
  announced.add(node);
  const { planOnly = false, batch = [] } = runContext(env);
  if (announced.size < 2 || planOnly) return;
  if ([...announced].every((name) => batch.includes(name))) return;
  const [first] = announced;
  const others = [...announced].filter((name) => name !== first).join(', ');
  throw new Error(
    `one update may replace or upgrade only one node: expected only ${first ?? node}, found also ${others}. ` +
      'Nothing was changed. Next: npx prox-ops roll, which replaces them one by one',
  );
}

/** Call for each node that is replaced. @throws Error if the run has planned to keep its VM. */
export function refuseUnplanned(node: string, env: Environment = process.env): void {
  if (runContext(env).changedInPlace?.[node] === undefined) return;
  throw new Error(
    `${node} keeps its VM, as planned, although the stack file now asks for a new one. Run npx prox-ops plan to see why.`,
  );
}

/** Call for each node before the engine diffs its VM. */
export function noteGuard(node: string, made: Settled, now: Settled): void {
  if (!guards(made) && guards(now)) unguarded.add(node);
}

/**
 * Call for each node that is replaced. In a direct `pulumi up` the steps use the settings that the node joined with: a
 * node that joined without the LINSTOR guard would also be deleted without it, whatever the stack file says now.
 * @throws Error, already in the preview.
 */
export function refuseUnguarded(node: string, env: Environment = process.env): void {
  if (isOfARun(env) || !unguarded.has(node)) return;
  throw new Error(
    `${node}: expected the LINSTOR guard, as set in the stack file, found that the node joined without it. ` +
      'Nothing was changed. Next: npx prox-ops roll, which replaces the node with the guard',
  );
}

/**
 * `prox-ops roll` corrects such a state entry first. A direct `pulumi up` would delete the VM with the old options.
 * @throws Error, already in the preview.
 */
export function refuseOldDelete(
  { node, deletesOnlyItself }: Pick<LifecycleInputs, 'node' | 'deletesOnlyItself'>,
  env: Environment = process.env,
): void {
  if (deletesOnlyItself === true || isOfARun(env)) return;
  throw new Error(
    `${node.name}: expected a VM whose deletion destroys only its own disks, found a state entry of an earlier version. ` +
      'Proxmox would also destroy unreferenced disks with its VM id, even those of another Proxmox cluster on shared ' +
      'storage. Nothing was changed. Next: npx prox-ops roll, which deletes only its own disks',
  );
}

/**
 * etcd of the only control plane is restored on its next VM, and only `prox-ops roll` can resume that after an
 * interruption. @throws Error, already in the preview.
 */
export function refuseOnlyControlPlane(
  { node, access }: Pick<LifecycleInputs, 'node' | 'access'>,
  env: Environment = process.env,
): void {
  if (node.role !== 'controlplane' || access.controlPlanes.length > 1 || isOfARun(env)) return;
  throw new Error(
    `${node.name}: expected another control plane that keeps the data of etcd, found that it is the only one. Nothing was ` +
      'changed. Next: npx prox-ops roll, which saves etcd and restores it on the new VM',
  );
}

/** A run changes nothing in its plan, and passes current settings to the steps of its updates. */
export function isOfARun(env: Environment): boolean {
  const { planOnly, steps } = runContext(env);
  return planOnly === true || steps !== undefined;
}

function guards({ access, settings }: Settled): boolean {
  return access.linstor !== undefined && settings.linstorGuardEnabled;
}

/** For tests: clears all recorded nodes. */
export function forgetAnnouncements(): void {
  announced.clear();
  unguarded.clear();
}
