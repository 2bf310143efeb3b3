import { healthBeforeDrain } from '../checks/healthBeforeDrain.js';
import { ownChecks } from '../checks/own/ownChecks.js';
import { runChecks } from '../checks/runner.js';
import type { CheckRound } from '../cluster/check.js';
import { leavesService, waitsForCluster } from '../runtime/contract/nodeChange.js';
import type { Processes } from '../runtime/processes/processes.js';
import { valueOf } from '../runtime/read.js';
import { Scene } from '../scheduler/scene.js';
import type { PreconditionFacts } from './preconditions.js';
import type { NodeChange, PreflightRequest } from './request.js';
import { temporaryHost } from './rules/etcd/etcdSpare.js';
import { type Drain, predictDrain } from './rules/pods/pods.js';
import { systemsOf } from './rules/storage/nodeStorage.js';
import { type ClusterSnapshot, takeClusterSnapshot } from './snapshot.js';

/** A snapshot, and what follows from it for the changes of a run. */
export interface ClusterFacts {
  snapshot: ClusterSnapshot;
  facts: PreconditionFacts;
  /** The request with all changes that wait for the cluster. */
  rollout: PreflightRequest;
  /** Of the nodes that leave, in their order. Empty if Kubernetes does not answer. */
  drains: (Drain & { change: NodeChange })[];
  gone: Processes['gone'];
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

export function clusterFactsOf(
  snapshot: ClusterSnapshot,
  request: PreflightRequest,
  known: Pick<PreconditionFacts, 'controlPlanes' | 'causes'>,
  gone: Processes['gone'],
): ClusterFacts {
  const state = valueOf(snapshot.kubernetes);
  const rollout = { ...request, changes: request.changes.filter(waitsForCluster) };
  const facts = {
    ...known,
    nodes: state?.nodes,
    etcd: valueOf(snapshot.etcd),
    storage: systemsOf(snapshot),
    health: state && snapshot.health,
  };
  const leaving = rollout.changes.filter(leavesService);
  if (!state || leaving.length === 0) return { snapshot, facts, rollout, drains: [], gone };
  const scene = new Scene(state);
  const together = request.host === undefined ? undefined : leaving.map(({ name }) => name);
  const drains = leaving.map((change) => ({
    ...predictDrain(change.name, scene, request.settings, state.controllers, together),
    change,
  }));
  return { snapshot, facts, rollout, drains, gone };
}
