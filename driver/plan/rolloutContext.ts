import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { readCluster } from '@prox-ops/operations/preflight/clusterFacts';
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
import { proxmoxToken, savedEtcd, settingsOfSteps } from '../engine/access/access';
import { wayToProxmox } from '../engine/access/wayToProxmox';
import { findInterruptedCreations, type InterruptedCreation } from '../engine/vms/interruptedCreations';
import { describeLock } from '../engine/locks/owner';
import type { StackLock } from '../engine/locks/store';
import type { StackState } from '../engine/state/state';
import { Blocked, CommandError } from '../run/exit';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { type Comparison, type Depth, diagnoseCluster } from './drift/compare';
import type { TokenAccess } from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import { backendPorts, clusterPorts } from '../engine/access/ports';
import { planPorts } from './ports';
import { hasProxmox } from '../../config/nodes/metal';
import { proxmoxOf } from '../engine/access/clients';
import type { StackView } from '../engine/view';
import { dataMountsIn } from '../engine/state/dataMounts';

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
  /** Absent without a cluster. */
  causes?: Diagnosed[];
  /** Absent unless the Kubernetes API answers. */
  machines?: Comparison;
}

/**
 * Changes nothing. Without the Kubernetes API, only the causes are known.
 * @param depth how far the machines are compared. `first build`: no cluster is asked, because that would take until a timeout.
 * @param neededTemplates see `findInterruptedCreations`.
 */
export async function readRolloutContext(
  view: StackView<Stack>,
  depth: Depth | 'first build' = 'manual changes',
  neededTemplates?: number[],
): Promise<RolloutContext> {
  const { stack } = view;
  const { config, state } = await view.configAndState();
  const planned = planCluster(config).controlPlanes.map(({ address }) => address);
  // A control plane that was removed from the stack file is still an etcd member until a rollout removes it.
  const controlPlanes = [...new Set([...planned, ...state.controlPlanes()])];
  const readSnapshot = async (): Promise<RolloutContext['snapshot']> => {
    const found = depth === 'first build' ? { unbuilt: 'it is not built yet' } : await readClusterSnapshot(view);
    if (!('unbuilt' in found) || state.isBuilt()) return found;
    return { ...found, proxmox: await tryRead(async () => (await proxmoxOf(stack, config)).site()) };
  };
  const [snapshot, locks, known, interruptedVms] = await Promise.all([
    readSnapshot(),
    stackLocks(stack),
    readToken(stack, config).catch(onError([CommandError], () => undefined)),
    findInterruptedCreations(stack, state, { neededTemplates }),
  ]);
  // Without it, the plan skips its checks of Proxmox. That is right only if the snapshot reports that Proxmox is unreachable.
  const token = known ?? (siteIn({ snapshot }) && (await readToken(stack, config)));
  const context = { config, state, snapshot, locks, token, interruptedVms, controlPlanes };
  if (depth === 'first build' || 'unbuilt' in snapshot || !state.isBuilt()) return context;
  const answers = kubernetesIn(context) !== undefined;
  const machines = await diagnoseCluster(view, answers ? depth : 'causes', listsOf(snapshot));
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

/** The cluster as it is now. */
export async function readClusterSnapshot(stackView: StackView): Promise<RolloutContext['snapshot']> {
  const { stack } = stackView;
  const config = await stackView.config();
  try {
    const view = await stackView.cluster();
    const { session, controlPlanes } = view;
    const { clock, deps } = clusterPorts(stack);
    const access = { ...(await stackView.access()), controlPlanes };
    const settings = { ...settingsOfSteps(stack, config), ...dataMountsIn(await stackView.state()) };
    const snapshot = await readCluster({ view, session, access, settings, clock }, deps.env);
    const saved = savedEtcd(stack, config);
    if (saved === undefined || 'value' in snapshot.kubernetes)
      return await withBootProblems(snapshot, await stackView.machines());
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
