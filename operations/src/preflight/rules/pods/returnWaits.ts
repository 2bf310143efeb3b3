import { cordonedByUs } from '../../../cluster/nodes.js';
import type { Node, Pod } from '../../../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../../../clients/podLife.js';
import { ZONE } from '../../../clients/topology.js';
import { workloadOf } from '../../../workloads/objects.js';
import { subjectOf } from '../../../workloads/accepted.js';
import { awaitedBefore } from '../../../workloads/earlierNodes.js';
import { notReadyFor, STARTS_WITHIN, whyPodIsNotReady } from '../../../workloads/podState.js';
import { byWorkload, podsOfWorkloads } from '../../../workloads/replicas.js';
import { isWorking, servedBy, withoutAccepted } from '../../../workloads/served.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { type Drain, whyPending } from './pods.js';
import type { PreflightRequest } from '../../request.js';
import { cordoned, selectedAway, tainted } from '../../../scheduler/nodeFilters.js';
import type { Scene } from '../../../scheduler/scene.js';
import { volumesElsewhere } from '../../../scheduler/volumeFilters.js';
import type { KubernetesState } from '../../snapshot.js';
import { howToAccept } from '../../../runtime/findings/remedy.js';
import { whyNotOn } from '../../../scheduler/causes.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker } = findingsAbout('health');

/** What earlier nodes of this rollout served, and the first node of the plan would wait for. */
export function earlierNodeFindings(
  state: KubernetesState,
  { changes, settings }: PreflightRequest,
  now: number,
): Finding[] {
  const first = changes.find(({ action }) => action !== 'add');
  const next = state.nodes.find(({ metadata }) => metadata.name === first?.name);
  const records = (state.lease?.earlier ?? []).map((record) => withoutAccepted(record, settings));
  return (next ? awaitedBefore(next, records, state, { now }) : []).map(({ acceptedAs = '', message }) =>
    blocker('earlier-service-missing', {
      object: acceptedAs,
      message: `The rollout would wait for something that an earlier node served, and that is not back. ${message}`,
      next: person(`Fix it, or continue without it: ${howToAccept([acceptedAs])}`),
    }),
  );
}

/** Workloads that the rollout waits for after the node, and whose evicted pods cannot come back. */
export function returnFindings(
  drain: Drain,
  state: KubernetesState,
  request: PreflightRequest,
  now: number,
): Finding[] {
  const node = state.nodes.find(({ metadata }) => metadata.name === drain.node);
  const { changes, settings } = request;
  const at = changes.findIndex(({ name }) => name === drain.node);
  const isRemoved = changes[at]?.action === 'remove';
  // After a removal, only the next node waits. An added node may be the place that is missing now.
  if (!node || (isRemoved && at === changes.length - 1)) return [];
  const grows = changes.slice(0, at).some(({ action }) => action === 'add');
  const whyNoPlace = (pod: Pod): string | undefined => {
    if (grows || !drain.unplaceable.includes(pod)) return undefined;
    const back = afterReturn(node, changes[at]?.zone);
    if (!isRemoved && whyNotAgain(pod, back, drain.emptied) === undefined) return undefined;
    const own = (nodes: string): string =>
      isRemoved ? `${drain.node} is removed` : whyNotOn(pod, [back], drain.emptied, nodes);
    const elsewhere = whyPending([pod], drain);
    return own('the other nodes') === elsewhere ? own('all nodes') : `${own(drain.node)}, and ${elsewhere}`;
  };
  const { workloads } = withoutAccepted(servedBy(node, state, now), settings);
  return [...byWorkload(drain.recreated.filter((pod) => isWorking(pod, now)))].flatMap(([object, pods]) => {
    // Another operator may create a different pod, or none.
    if (!(object in workloads) || !state.controllers.sets.has(object)) return [];
    const [why] = pods.flatMap((pod) => whyNoPlace(pod) ?? whyNotCreated(pod, state, now) ?? []);
    if (why === undefined) return [];
    return blocker('workload-cannot-return', {
      topic: 'scheduling',
      node: drain.node,
      object,
      message: `${object} would not come back after the drain of ${drain.node}, because ${why}.`,
      next: person(`Fix that, or continue without it: ${howToAccept([subjectOf(object)])}`),
    });
  });
}

/** Kubernetes' own taints show conditions that end with the old machine. */
function afterReturn(node: Node, zone: string | undefined): Node {
  const taints = (node.spec?.taints ?? []).filter(({ key }) => !key.startsWith('node.kubernetes.io/'));
  const labels = { ...node.metadata.labels, ...(zone !== undefined && { [ZONE]: zone }) };
  return {
    ...node,
    metadata: { ...node.metadata, labels },
    spec: { taints, unschedulable: node.spec?.unschedulable === true && !cordonedByUs(node) },
  };
}

/** The scheduler's rules apply only to new pods: labels, taints and claims may have changed since this one started. */
function whyNotAgain(pod: Pod, back: Node, scene: Scene): string | undefined {
  return cordoned(pod, back) ?? tainted(pod, back) ?? selectedAway(pod, back) ?? volumesElsewhere(pod, back, scene);
}

/** By default, a StatefulSet creates a pod only when all with a lower number are Ready. */
function whyNotCreated(pod: Pod, { controllers, pods }: KubernetesState, now: number): string | undefined {
  const workload = workloadOf(pod);
  if (controllers.sets.get(workload)?.spec?.podManagementPolicy !== 'OrderedReady') return undefined;
  const numberOf = ({ metadata }: Pod): number => Number(metadata.name.split('-').at(-1));
  const broken = podsOfWorkloads(pods, [workload])
    .filter((other) => isLiving(other) && !isServing(other) && notReadyFor(other, now) >= STARTS_WITHIN)
    .find((other) => numberOf(other) < numberOf(pod));
  return broken && `${pod.metadata.name} is not recreated while an earlier pod is broken (${whyPodIsNotReady(broken)})`;
}
