import type { Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';
import { whyNot } from '../scheduler/fit.js';
import { budgetsOf, Scene } from '../scheduler/scene.js';
import type { LastCopy } from '../storage/backend.js';
import { lastReplicasOn } from '../workloads/lastReplicas.js';
import { byWorkload, isReplica, podsOfWorkloads } from '../workloads/replicas.js';
import { lastCopiesOn } from './rules/storage/nodeStorage.js';
import { predictDrain, movingPods, type Drain, whyPending } from './rules/pods/pods.js';
import { isStorageDaemon } from '../storage/parts.js';
import { emptyDirLosses } from './rules/storage/lostEmptyDirs.js';
import type { PreflightRequest } from './request.js';
import type { KubernetesState, ClusterSnapshot } from './snapshot.js';

/** A workload that has no Ready pod for some time. */
export interface PredictedOutage {
  workload: string;
  node: string;
  until: 'the node is back' | 'it has started on another node';
  /** Why the other nodes cannot run it. */
  reasons: string[];
  /** The same in words, to follow "because". */
  cause?: string;
}

/** A workload whose emptyDir volumes hold data. */
export interface EmptyDirs {
  workload: string;
  /** Always true: temporary files are not listed. */
  looksLikeData: boolean;
}

/** What the findings with an `effect` report, as facts about each volume and workload. */
export interface Costs {
  outages: PredictedOutage[];
  emptyDirs: EmptyDirs[];
}

/** What these changes cost if nothing blocks them. Each must drain its node. Pure. */
export function costsOf(state: KubernetesState, { changes, settings }: PreflightRequest): Costs {
  const scene = new Scene(state);
  const drains = changes.map(({ name }) => predictDrain(name, scene, settings, state.controllers));
  const losses = drains.flatMap(({ node, pods }) => emptyDirLosses(scene.node(node), pods, settings));
  return {
    outages: drains.flatMap((drain) => outagesOf(drain, state)),
    emptyDirs: [...new Set(losses.map(({ object }) => object))].map((workload) => ({ workload, looksLikeData: true })),
  };
}

/** The data that these changes delete. */
export function lostBy(snapshot: ClusterSnapshot, { changes }: PreflightRequest): (LastCopy & { node: string })[] {
  return changes.flatMap((change) =>
    lastCopiesOn(change, changes, snapshot).lost.map((copy) => ({ ...copy, node: change.name })),
  );
}

function outagesOf(drain: Drain, state: KubernetesState): PredictedOutage[] {
  const { node, recreated, emptied } = drain;
  const paced = lastReplicasOn(node, state).flatMap(({ workload, required }) => (required ? [workload] : []));
  const moving = movingPods(drain);
  const serving = recreated.filter((pod) => isServing(pod) && isReplica(pod) && !isStorageDaemon(pod));
  return [...byWorkload(serving)].flatMap(([workload, pods]): PredictedOutage[] => {
    if (emptied.podsBy(podsOfWorkloads, [workload]).some(isServing)) return [];
    if (!pods.some((pod) => moving.includes(pod))) {
      const why = { reasons: whyOnlyHere(pods, drain), cause: whyPending(pods, drain) };
      return [{ workload, node, until: 'the node is back', ...why }];
    }
    // The drain, or a budget, keeps one of several pods until another one is Ready.
    const hasBudget = pods.length > 1 && pods.some((pod) => budgetsOf(pod, state.budgets).length > 0);
    if (hasBudget || paced.includes(workload)) return [];
    return [{ workload, node, until: 'it has started on another node', reasons: [] }];
  });
}

/** Control planes usually run no applications, so their taint is named only if nothing else is in the way. */
function whyOnlyHere(pods: Pod[], { node, emptied }: Drain): string[] {
  const others = emptied.nodes.filter(({ metadata }) => metadata.name !== node);
  const all = [...new Set(pods.flatMap((pod) => others.flatMap((other) => whyNot(pod, other, emptied) ?? [])))];
  const unusual = all.filter((why) => !why.includes('node-role.kubernetes.io/control-plane'));
  return unusual.length > 0 ? unusual : all;
}
