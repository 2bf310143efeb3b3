import { refuseOldDelete } from '../migrations/oldDelete.js';
import { isDeepStrictEqual } from 'node:util';
import type { TaintedInputs } from '../node/taints.js';
import type {
  LifecycleStep,
  LifecycleInputs,
  NextMachine,
  NodeTarget,
  ReleaseTarget,
  VmNeeds,
} from '../runtime/contract/contract.js';
import { type Environment, nodeInRun, runContext, isOfARun, isPlanOnly } from '../runtime/contract/runContext.js';
import { realProcesses, type Processes } from '../runtime/processes/processes.js';
import { named, withNext } from '../runtime/words.js';
import type { OverridableInputs } from '../step/step.js';
import { deviceId } from '../vmOptions/vmDifferences.js';
import type { VmOptions } from '../vmOptions/vmOptions.js';
import { isTornDown } from '../runtime/contract/teardown.js';
import { STEP } from '../runtime/contract/table.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { permissionIn, requirePermission } from '../step/permitted.js';
import { MEMORY_OF_PROCESS, type UpdateMemory } from './updateMemory.js';

export interface LifecycleDiff {
  changes: boolean;
  replaces: string[];
  deleteBeforeReplace: boolean;
}

/** The engine's placeholder for a value that is not known yet. */
export const UNKNOWN = '04da6b54-80e4-46f7-96ec-b56ff0331ba9';

const COMPARED = ['node', 'access', 'settings', 'release', 'deletesOnlyItself', 'taints'] as const;

/** Inputs of a node's identity resource, which is never replaced. */
export type IdentityInputs = Pick<LifecycleInputs, 'node' | 'access' | 'settings'> & {
  macs: string[];
  /** Of the next VM, see `deviceSlots`. */
  devices?: VmOptions;
  needs?: VmNeeds;
  /** Only in a direct `pulumi up`. The provider takes it out, so the state never has it. */
  nextMachine?: NextMachine;
  /** Why the node cannot get a new VM. */
  noNewVm?: string;
  /** An output: the ids of the devices of earlier updates. */
  formerDevices?: string[];
  /** An output: the last releases on which the node was in service before a run gave it another one, the latest last. */
  formerReleases?: ReleaseTarget[];
};

/** The `formerReleases` after this update. */
export function formerReleasesOf(
  { node, formerReleases }: IdentityInputs,
  env: Environment = process.env,
): ReleaseTarget[] | undefined {
  const ran = nodeInRun(node.name, env).ranBefore;
  return ran ? withFormerRelease(formerReleases, ran) : formerReleases;
}

/** Two are kept, because the latest is the current one again after an `abort`. */
export function withFormerRelease(former: ReleaseTarget[] | undefined, ran: ReleaseTarget): ReleaseTarget[] {
  return [...(former ?? []).filter((one) => !isDeepStrictEqual(one, ran)), ran].slice(-2);
}

/** The ids of all devices that the stack file has described for the node. Undefined in a state up to format 2. */
export function describedDevices({ devices, formerDevices = [] }: IdentityInputs): string[] | undefined {
  return devices && [...new Set([...formerDevices, ...Object.entries(devices).map((device) => deviceId(...device))])];
}

const COMPARED_OF_IDENTITY = ['node', 'access', 'settings', 'macs'] as const;

/**
 * A node's identity is never replaced. The engine diffs it before the VM, with the current settings from the stack
 * file. For the lifecycle steps of a VM that is replaced, the engine passes only the inputs they were created with.
 */
export function diffIdentity(
  olds: IdentityInputs,
  news: IdentityInputs,
  processes: Pick<Processes, 'endWithEngine'> = realProcesses,
  memory: UpdateMemory = MEMORY_OF_PROCESS,
): Pick<LifecycleDiff, 'changes'> {
  processes.endWithEngine();
  refuseOtherRole(olds.node, news.node);
  if (olds.node.metal !== news.node.metal)
    throw new Error(addAgain(olds.node.name, olds.node.metal ? 'become a VM' : 'become a machine without a VM'));
  if (lacksGuard(olds, news)) memory.unguarded.add(olds.node.name);
  const hasNewDevice = describedDevices(news)?.some((id) => describedDevices(olds)?.includes(id) === false) === true;
  const hasNewRelease = !isDeepStrictEqual(olds.formerReleases, formerReleasesOf(olds));
  return { changes: hasNewDevice || hasNewRelease || differs(olds, news, COMPARED_OF_IDENTITY) };
}

/** Also compares the provider's code: the state keeps that of an earlier release until the resource is updated. */
function differs<T extends object>(olds: T, news: T, keys: readonly (keyof T)[]): boolean {
  return [...keys, '__provider' as keyof T].some((key) => !isDeepStrictEqual(olds[key], news[key]));
}

/**
 * A machine takes another role with its next boot. Talos would reboot it at once, with all of its pods, and a control plane
 * would not leave etcd before: of three, the second one to become a worker ends the quorum.
 * @throws Error, already in the preview.
 */
function refuseOtherRole({ name, role }: NodeTarget, { role: wanted }: Partial<NodeTarget>): void {
  // The preview does not know a node whose data disk is replaced.
  if (wanted === undefined || wanted === role) return;
  throw new Error(addAgain(name, `change its role from ${role} to ${wanted}`));
}

function addAgain(name: string, change: string): string {
  return withNext(
    `${name} cannot ${change} while it is in the cluster.`,
    `remove the node from the stack file, and run ${proxOps('roll')}\nThen add it again, and run ${proxOps('up')}`,
  );
}

/**
 * Nothing replaces a node without a VM. An update would only record its new release, which the machine does not run.
 * @throws Error, already in the preview, unless a run has installed that release.
 */
function refuseChangeOfMachine(olds: LifecycleInputs, news: LifecycleInputs, env: Environment): void {
  const { name, address } = olds.node;
  if (address !== news.node.address) throw new Error(addAgain(name, 'get another address, because it has no VM,'));
  const action = nodeInRun(name, env).change?.action;
  if (isPlanOnly(env) || action === 'upgrade' || action === 'apply') return;
  if (isDeepStrictEqual(olds.release, news.release)) return;
  throw new Error(
    `${name} has no VM, so an update cannot give it another release or image. To install it in place, run ${proxOps('roll')}`,
  );
}

/**
 * A lifecycle resource is replaced only when its VM is. Other changes are stored for a later leave.
 * @throws Error when one update would change a second node, or delete a node without its LINSTOR guard.
 */
export function diffStep(
  step: LifecycleStep,
  olds: TaintedInputs,
  news: TaintedInputs,
  processes: Pick<Processes, 'endWithEngine' | 'engineDestroys'> = realProcesses,
  env: Environment = process.env,
  memory: UpdateMemory = MEMORY_OF_PROCESS,
): LifecycleDiff {
  // In a preview, and in an update that does not change the node, the provider host gets no other call.
  processes.endWithEngine();
  // The engine asks this in a destroy, too, to find what depends on a deleted resource. Then all nodes go.
  const goes = isTornDown(olds.access.clusterName, env, processes);
  if (olds.vm === news.vm) {
    if (olds.node.metal && !goes) refuseChangeOfMachine(olds, news, env);
    // Otherwise all adopted machines would get their new kubelet and API server at the same time.
    if (step === STEP.HealthGate && !goes && olds.release.kubernetes !== news.release.kubernetes)
      announceReplacement(olds.node.name, memory.changed, env);
    const changes = differs(olds, news, COMPARED);
    return { changes, replaces: [], deleteBeforeReplace: true };
  }
  const replaced = { changes: true, replaces: ['vm'], deleteBeforeReplace: true };
  if (goes) return replaced;
  // The engine asks before it deletes anything, also for steps that an interrupted update has run and it would skip.
  if (news.vm === UNKNOWN) requirePermission(olds.node.name, 'delete', permissionIn(env, olds.node.name));
  if (step === STEP.HealthGate) {
    // To find what depends on a replaced VM, the engine passes the inputs of the state.
    if (news.configurationDigest) memory.appliedDigests.set(olds.node.name, news.configurationDigest);
    refuseUnplanned(olds.node.name, env);
    announceReplacement(olds.node.name, memory.changed, env);
    refuseOldDelete(olds, env);
    refuseOnlyControlPlane(olds, env);
  }
  if (step === STEP.LinstorEvacuation && memory.unguarded.has(olds.node.name)) refuseUnguarded(olds.node.name, env);
  return replaced;
}

/**
 * Call for each node that this update would replace or upgrade. The engine replaces nodes in parallel, and one failed
 * step stops the whole update. So only one node is allowed, or the workers of the run's batch.
 * @param announced those of this update so far. @throws Error for any other node, already in the preview.
 */
export function announceReplacement(node: string, announced: Set<string>, env: Environment): void {
  announced.add(node);
  const { batch = [] } = runContext(env).update ?? {};
  if (announced.size < 2 || isPlanOnly(env)) return;
  if ([...announced].every((name) => batch.includes(name))) return;
  throw new Error(
    `The update stops, because one update may replace or upgrade only one node, and this one has ${named([...announced])}.\n` +
      `To change them one by one, run ${proxOps('roll')}`,
  );
}

/** Call for each node that is replaced. @throws Error if the run has planned to keep its VM. */
function refuseUnplanned(node: string, env: Environment = process.env): void {
  if (nodeInRun(node, env).change?.action !== 'apply' || isPlanOnly(env)) return;
  throw new Error(
    `${node} keeps its VM, as planned, although the stack file now asks for a new one. To see why, run ${proxOps('plan')}`,
  );
}

/** Whether the node has joined without the LINSTOR guard that the stack file now asks for. */
export function lacksGuard(made: OverridableInputs, now: OverridableInputs): boolean {
  return !guards(made) && guards(now);
}

/**
 * Call for each such node that is replaced. In a direct `pulumi up` the steps use the settings that the node joined with: a
 * node that joined without the LINSTOR guard would also be deleted without it, whatever the stack file says now.
 * @throws Error, already in the preview.
 */
export function refuseUnguarded(node: string, env: Environment = process.env): void {
  if (isOfARun(env)) return;
  throw new Error(
    `The update stops, because ${node} would be deleted without the LINSTOR guard: it joined before the stack file had ` +
      `that guard.\nTo replace the node with the guard, run ${proxOps('roll')}`,
  );
}

/**
 * etcd of the only control plane is restored on its next VM, and only `prox-ops roll` can resume that after an
 * interruption. @throws Error, already in the preview.
 */
function refuseOnlyControlPlane(
  { node, access }: Pick<LifecycleInputs, 'node' | 'access'>,
  env: Environment = process.env,
): void {
  if (node.role !== 'controlplane' || access.controlPlanes.length > 1 || isOfARun(env)) return;
  throw new Error(
    `The update stops, because ${node.name} is the only control plane, and its VM has the only copy of etcd.\n` +
      `To change it without losing etcd, run ${proxOps('roll')}`,
  );
}

function guards({ access, settings }: OverridableInputs): boolean {
  return access.linstor !== undefined && settings.linstorGuardEnabled;
}
