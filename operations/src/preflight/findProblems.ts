import { healthBeforeDrain } from '../checks/healthBeforeDrain.js';
import { ownChecks } from '../checks/own/ownChecks.js';
import { runChecks } from '../checks/runner.js';
import type { Diagnosed } from '../diagnosis/cause.js';
import { proxmoxCause } from '../diagnosis/causes.js';
import type { Finding } from '../runtime/findings/finding.js';
import { realProcesses, type Processes } from '../runtime/processes/processes.js';
import { valueOf } from '../runtime/read.js';
import { Scene } from '../scheduler/scene.js';
import type { ReplicasToMove } from '../storage/backend.js';
import { leavesService, waitsForCluster } from '../runtime/contract/nodeChange.js';
import { causesIn, gatedChanges } from './causes.js';
import { temporaryHost } from './rules/etcd/etcdSpare.js';
import { movedReplicas, storageOfNode, systemsOf, type NodeStorage } from './rules/storage/nodeStorage.js';
import { predictDrain } from './rules/pods/pods.js';
import type { PreflightRequest } from './request.js';
import { rescueFacts } from './rescues.js';
import { type RuleResult, ask } from './rule.js';
import { CLUSTER_RULES, type ClusterInput, PROXMOX_RULES } from './rules/rules.js';
import { listsOf, type NoCluster, takeClusterSnapshot, withGoneMachines, type ClusterSnapshot } from './snapshot.js';
import { decideFindings, type StateFacts } from './stages.js';
import type { CheckRound } from '../cluster/check.js';

export interface Preflight {
  /** Blockers first. */
  findings: Finding[];
  /** What evacuations must move, by node; empty if not known. */
  replicas: Record<string, ReplicasToMove>;
  /** What each storage system keeps on each node that leaves. */
  storage: Record<string, NodeStorage[]>;
}

/** The snapshot of a view, with the checks that run before a drain. Never throws. @param env of this process. */
export async function readCluster(round: CheckRound, env: NodeJS.ProcessEnv): Promise<ClusterSnapshot> {
  const { view, settings, clock } = round;
  const [own, snapshot, health] = await Promise.all([
    runChecks(round, ownChecks(settings), {}, view),
    takeClusterSnapshot(view, settings, clock.now()),
    healthBeforeDrain(round, view),
  ]);
  return { ...snapshot, ownChecks: own, health, temporaryHost: temporaryHost(env) };
}

/**
 * The preflight of every command: all problems that its changes would have, from one snapshot of the cluster. Pure.
 * @param state what the driver adds: the results of its rules, and facts of the state.
 */
export function findProblems(
  read: ClusterSnapshot | NoCluster,
  request: PreflightRequest,
  controlPlanes: string[],
  gone: Processes['gone'] = (holder) => realProcesses.gone(holder),
  state?: StateFacts & { results: RuleResult[] },
): Preflight {
  const { changes, settings } = request;
  const snapshot = 'unbuilt' in read ? undefined : withGoneMachines(read, settings);
  const site = valueOf(read.proxmox);
  const rescue = rescueFacts(snapshot, request, gone);
  const { command, isResumed, unfinished } = rescue;
  const causes = snapshot
    ? causesIn(listsOf(snapshot), snapshot.causes, request)
    : [(site && proxmoxCause({ value: site })) ?? []].flat();
  const ofRun = { unfinished, withOldVm: state?.withOldVm ?? [], gone };
  const ofCluster = snapshot && { ...clusterInput(snapshot, request, controlPlanes, causes), ...ofRun };
  const results = [
    ...(site ? ask(PROXMOX_RULES, request, { site, unfinished }) : []),
    ...(ofCluster ? ask(CLUSTER_RULES, request, ofCluster) : []),
    ...(state?.results ?? []),
  ];
  const lacksApi = snapshot !== undefined && 'trouble' in snapshot.kubernetes;
  const intent = { command, changes: gatedChanges(request, read.proxmox, unfinished), settings, isResumed, lacksApi };
  const leaving = changes.filter(leavesService);
  return {
    findings: decideFindings(results, { ...rescue, snapshot, causes, intent, state }),
    replicas: snapshot ? movedReplicas(leaving, snapshot, settings) : {},
    storage: snapshot
      ? Object.fromEntries(leaving.map((change) => [change.name, storageOfNode(change, snapshot)]))
      : {},
  };
}

function clusterInput(
  snapshot: ClusterSnapshot,
  request: PreflightRequest,
  controlPlanes: string[],
  causes: Diagnosed[],
): Omit<ClusterInput, 'unfinished' | 'withOldVm' | 'gone'> {
  const state = valueOf(snapshot.kubernetes);
  const rollout = { ...request, changes: request.changes.filter(waitsForCluster) };
  const facts = {
    nodes: state?.nodes,
    etcd: valueOf(snapshot.etcd),
    controlPlanes,
    storage: systemsOf(snapshot),
    causes,
    health: state && snapshot.health,
  };
  const leaving = rollout.changes.filter(leavesService);
  if (!state || leaving.length === 0) return { snapshot, facts, rollout, drains: [] };
  const scene = new Scene(state);
  const together = request.host === undefined ? undefined : leaving.map(({ name }) => name);
  const drains = leaving.map((change) => ({
    ...predictDrain(change.name, scene, request.settings, state.controllers, together),
    change,
  }));
  return { snapshot, facts, rollout, drains };
}
