import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { readCluster } from '@prox-ops/operations/preflight/findProblems';
import {
  listsOf,
  withBootProblems,
  type KubernetesState,
  type NoCluster,
  type ClusterSnapshot,
} from '@prox-ops/operations/preflight/snapshot';
import { tryRead, unknownOf, valueOf } from '@prox-ops/operations/runtime/read';
import { onError } from '@prox-ops/operations/runtime/errors';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import type { Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { clusterAccess, proxmoxToken, savedEtcd, settingsOfSteps } from '../engine/access/access';
import { wayToProxmox } from '../engine/access/wayToProxmox';
import { findInterruptedCreations, type InterruptedCreation } from '../engine/vms/interruptedCreations';
import { describeLock } from '../engine/locks/owner';
import type { StackLock } from '../engine/locks/store';
import { readState, type StackState } from '../engine/state/state';
import { Blocked, CommandError } from '../run/exit';
import { stackConfig } from '../stack/stackFile';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { compareCluster, type Comparison, type Depth } from './drift/compare';
import type { TokenAccess } from './privileges';
import { backendPorts, clusterPorts } from '../engine/access/ports';
import { planPorts } from './ports';
import { hasProxmox } from '../../config/nodes/metal';
import { proxmoxOf } from '../engine/access/clients';
import { type ReadConfigurations, readingOnce } from './readOnce';
import { newRound } from '@prox-ops/operations/cluster/check';

const { blocker, warning } = findingsAbout('lock');

/** The cluster and Proxmox as they are now. It does not depend on the plan, so both are read at the same time. */
export interface RolloutContext {
  config: StackConfig;
  state: StackState;
  snapshot: ClusterSnapshot | NoCluster;
  locks: Finding[];
  /** Undefined without Proxmox, or when it does not answer. The snapshot reports that. */
  token: TokenAccess | undefined;
  interruptedVms: InterruptedCreation[];
  /** Addresses of the current and the planned control planes. */
  controlPlanes: string[];
  /** What the snapshot has read, for `compareMachines`. */
  configurations?: ReadConfigurations;
  /** Set by `compareMachines`. */
  causes?: Diagnosed[];
  /** Also set by `compareMachines`, if the Kubernetes API answers. */
  machines?: Comparison;
}

/** Changes nothing. @param isFirstBuild no cluster is asked, because that would take until a timeout. */
export async function readRolloutContext(stack: Stack, isFirstBuild = false): Promise<RolloutContext> {
  const [config, state] = await Promise.all([stackConfig(stack), readState(stack)]);
  // A control plane that was removed from the stack file is still an etcd member until a rollout removes it.
  const controlPlanes = [...new Set([...plannedControlPlanes(config), ...state.controlPlanes()])];
  const configurations: ReadConfigurations = new Map();
  const readSnapshot = async (): Promise<RolloutContext['snapshot']> => {
    const found = isFirstBuild
      ? { unbuilt: 'it is not built yet' }
      : await readClusterSnapshot(stack, config, controlPlanes, configurations);
    if (!('unbuilt' in found) || state.isBuilt()) return found;
    return { ...found, proxmox: await tryRead(async () => (await proxmoxOf(stack, config)).site()) };
  };
  const [snapshot, locks, known, interruptedVms] = await Promise.all([
    readSnapshot(),
    stackLocks(stack),
    readToken(stack, config).catch(onError([CommandError], () => undefined)),
    findInterruptedCreations(stack, state),
  ]);
  // Without it, the plan skips its checks of Proxmox. That is right only if the snapshot reports that Proxmox is unreachable.
  const token = known ?? (siteIn({ snapshot }) && (await readToken(stack, config)));
  return { config, state, snapshot, locks, token, interruptedVms, controlPlanes, configurations };
}

/** The context, with its causes and with its manual changes. Without the Kubernetes API, only the causes are known. */
export async function compareMachines(
  stack: Stack,
  context: RolloutContext,
  depth: Depth = 'manual changes',
): Promise<RolloutContext> {
  const { snapshot, state } = context;
  if ('unbuilt' in snapshot || !state.isBuilt()) return context;
  const answers = kubernetesIn(context) !== undefined;
  const machines = await compareCluster(stack, { ...context, lists: listsOf(snapshot) }, answers ? depth : 'causes');
  return { ...context, causes: machines.causes, ...(answers && { machines }) };
}

/** Undefined if the API did not answer. Each further request to it would take until the client's timeout. */
export function kubernetesIn({ snapshot }: Pick<RolloutContext, 'snapshot'>): KubernetesState | undefined {
  return 'unbuilt' in snapshot ? undefined : valueOf(snapshot.kubernetes);
}

export function siteIn({ snapshot }: Pick<RolloutContext, 'snapshot'>): ProxmoxSite | undefined {
  return valueOf(snapshot.proxmox);
}

/** Undefined without Proxmox. @throws CommandError if it does not answer. */
export async function readToken(stack: Stack, config: StackConfig): Promise<TokenAccess | undefined> {
  if (!hasProxmox(config)) return undefined;
  const vmIds = planCluster(config).nodes.flatMap(({ vmId, metal }) => (metal ? [] : vmId));
  try {
    return await planPorts(stack).readTokenAccess(config.proxmox.endpoint, await proxmoxToken(stack), vmIds);
  } catch (error) {
    if (!(error instanceof ProxmoxError)) throw error;
    throw new Blocked(
      `The privileges of the Proxmox token could not be checked (${error.message}). ${wayToProxmox(unknownOf(error))}`,
    );
  }
}

function plannedControlPlanes(config: StackConfig): string[] {
  return planCluster(config).controlPlanes.map(({ address }) => address);
}

/** The cluster as it is now. */
export async function readClusterSnapshot(
  stack: Stack,
  config: StackConfig,
  controlPlanes = plannedControlPlanes(config),
  configurations?: ReadConfigurations,
): Promise<RolloutContext['snapshot']> {
  try {
    const access = await clusterAccess(stack, config);
    const [{ deps, clock }, all] = [clusterPorts(stack), { ...access, controlPlanes }];
    const round = newRound({
      session: await deps.connect(all, clock),
      access: all,
      settings: settingsOfSteps(stack, config),
      clock,
    });
    const snapshot = await readCluster(round, deps.env);
    const saved = savedEtcd(stack, config);
    if (saved === undefined || 'value' in snapshot.kubernetes)
      return await withBootProblems(
        snapshot,
        readingOnce(clusterPorts(stack).talos(access.talosconfig), configurations),
      );
    return { unbuilt: `the only control plane is being replaced, and its etcd is in ${saved}` };
  } catch (error) {
    if (error instanceof CommandError) return { unbuilt: error.message };
    throw error;
  }
}

/** A lock whose owner is gone is only a warning: the rollout clears it. */
async function stackLocks(stack: Stack): Promise<Finding[]> {
  const list = async (): Promise<StackLock[]> => (await backendPorts(stack).lockStore(stack))?.list() ?? [];
  // Other backends show a lock only to a call that takes it, which a plan must not. The rollout waits for it.
  const locks = await list().catch(onError([CommandError], () => []));
  return locks.map((lock): Finding => {
    const state = backendPorts(stack).ownership(lock);
    const ends = state === 'gone' || state === 'orphaned';
    return (ends ? warning : blocker)('state-locked', {
      object: "the stack's lock",
      message: `${ends ? 'A run that was killed has left its lock on the state' : 'Another run has locked the state'}: ${describeLock(lock)}.`,
      next: person(
        ends
          ? 'The next rollout waits until its processes have ended, and clears the lock.'
          : `Wait until that run has ended. When you are sure that it is gone: ${proxOps('unlock')}`,
      ),
    });
  });
}
