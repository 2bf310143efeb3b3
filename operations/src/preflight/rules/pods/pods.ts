import { once } from 'es-toolkit/function/once';
import { isUnreachable } from '../../../cluster/unreachableNodes.js';
import { judgePod, type PodSettings } from '../../../workloads/podFilters.js';
import { isProbe } from '../../../checks/probe/manifest.js';
import { type Pod, namespacedName, holds } from '../../../clients/kubernetesObjects.js';
import { hasEnded, isLiving, isTerminating } from '../../../clients/podLife.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import { podController, workloadOf } from '../../../workloads/objects.js';
import type { Controllers } from '../../../workloads/controllers.js';
import { budgetFindings } from './budgets.js';
import { emptyDirLosses } from '../storage/lostEmptyDirs.js';
import { type Finding, findingsAbout, type FindingOrList } from '../../../runtime/findings/finding.js';
import type { PreflightRequest } from '../../request.js';
import { fitOf, withoutRoom } from '../../../scheduler/fit.js';
import { onceForEach } from '../../../runtime/onceForEach.js';
import { namespaceOf, type Scene, type SceneObjects } from '../../../scheduler/scene.js';
import { selects } from '../../../scheduler/selectors.js';
import type { KubernetesState } from '../../snapshot.js';
import { whyNowhereElse } from '../../../scheduler/causes.js';
import { named } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('scheduling');

/** What the drain of a node does to its pods. */
export interface Drain {
  node: string;
  /** All nodes that are away at the same time. */
  together: string[];
  pods: Pod[];
  evict: Pod[];
  /** Pods that are deleted already, and that the drain waits for. */
  terminating: Pod[];
  /** Those of the evicted pods that get a successor. */
  recreated: Pod[];
  fits: Map<Pod, string[]>;
  /** Those of the recreated pods that cannot run until the node is back. */
  unplaceable: Pod[];
  /** The cluster without the evicted pods. */
  emptied: Scene;
  /** Each pod fits on another node, but there may not be room for all of them. */
  crowding: () => FindingOrList;
}

/** The rules, the dry runs and the costs of a plan ask for the same drains of one snapshot. */
const predictionsOf = onceForEach<SceneObjects, Map<string, Drain>>(() => new Map());

/** @param together all nodes that are away at the same time. */
export function predictDrain(
  node: string,
  scene: Scene,
  settings: PodSettings,
  { sets }: Controllers,
  together = [node],
): Drain {
  const [predictions, key] = [predictionsOf(scene.objects), [node, together, settings.evictUnmanagedPods].join(' ')];
  const known = predictions.get(key);
  if (known) return known;
  // A network probe ends within seconds and is not moved.
  const podsOn = (name: string): Pod[] => scene.podsOn(name).filter((pod) => isLiving(pod) && !isProbe(pod));
  const isEvicted = (pod: Pod): boolean => judgePod(pod, settings) === 'evict';
  const pods = podsOn(node);
  const terminating = scene.podsOn(node).filter(isTerminating).filter(isEvicted);
  const evict = pods.filter(isEvicted);
  const recreated = evict.filter(isRecreated);
  const emptied = scene.without(together.flatMap(podsOn).filter(isEvicted), together);
  // A nodeName in the template bypasses the scheduler, and so the cordon.
  const fit = (pod: Pod): string[] =>
    sets.get(workloadOf(pod))?.spec?.template?.spec?.nodeName === node ? [node] : fitOf(pod, emptied);
  const fits = new Map(recreated.map((pod) => [pod, fit(pod)]));
  const unplaceable = recreated.filter((pod) => fits.get(pod)?.length === 0);
  const crowding = once(() => crowdingFindings(node, movingPods(drain), emptied));
  const drain: Drain = { node, together, pods, evict, terminating, recreated, fits, unplaceable, emptied, crowding };
  predictions.set(key, drain);
  return drain;
}

/** Pods that start on other nodes while this one is away. */
export function movingPods({ node, recreated, fits }: Drain): Pod[] {
  return recreated.filter((pod) => fits.get(pod)?.some((other) => other !== node));
}

/** Why no other node can run these pods of one workload, to follow "because". */
export function whyPending([pod]: Pod[], { emptied, together }: Drain): string {
  return pod ? whyNowhereElse(pod, emptied, together) : '';
}

/** Problems of the drain: pods that must not be evicted, budgets, and pods that cannot run on other nodes. */
export function podFindings(
  drain: Drain,
  state: KubernetesState,
  { changes, settings, host }: PreflightRequest,
  now: number,
): Finding[] {
  const { node, pods, evict, unplaceable, emptied } = drain;
  const own = emptied.node(node);
  // The first node of a host is not back when the next one leaves.
  const first = host === undefined ? emptied.node(changes[0]?.name) : undefined;
  const repaired = first && first !== own && !holds(first, 'Ready') ? first.metadata.name : undefined;
  return [
    refusedPods(node, pods, settings),
    emptyDirLosses(own, pods, settings),
    // Kubernetes deletes the pods of a machine that is off, whatever their budgets allow.
    own && isUnreachable(own) ? [] : budgetFindings({ node, evict, unplaceable, repaired }, state, settings, now),
    drain.crowding(),
  ].flat();
}

/** Whether a controller recreates the pod after its eviction. */
export function isRecreated(pod: Pod): boolean {
  return !hasEnded(pod) && podController(pod) !== undefined;
}

function refusedPods(node: string, pods: Pod[], settings: Settings): Finding[] {
  return pods.flatMap((pod) => {
    if (judgePod(pod, settings) !== 'refuse') return [];
    return blocker('pod-not-evictable', {
      topic: 'pod',
      node,
      object: `pod ${namespacedName(pod)}`,
      message: `The drain of ${node} would stop at the pod ${namespacedName(pod)}, because no controller would recreate it.`,
      next: person(
        `To accept the loss of only this pod: ${deleteCommand(pod)}\nTo accept that for all pods, set rollout.evictUnmanagedPods to true.`,
      ),
    });
  });
}

/** Other pods can wait until their node is back. The LINSTOR controller must run: the evacuation needs it. */
export function controllerFindings(drain: Drain, { linstorController }: PreflightRequest): Finding[] {
  return drain.unplaceable.flatMap((pod) => pendingController(drain, pod, linstorController));
}

function pendingController(drain: Drain, pod: Pod, controller: PreflightRequest['linstorController']): FindingOrList {
  if (namespaceOf(pod) !== controller?.namespace || !selects(selectorOf(controller.selector), pod.metadata.labels))
    return [];
  return blocker('linstor-controller-down', {
    node: drain.node,
    object: `pod ${namespacedName(pod)}`,
    message: `The LINSTOR controller ${namespacedName(pod)} would be down until ${drain.node} is back, because ${whyPending([pod], drain)}.`,
    next: person('Allow the LINSTOR controller to run on another node: the evacuation needs it.'),
  });
}

/** Parses `key=value,key=value` from the settings. */
function selectorOf(text: string) {
  const pairs = text.split(',').map((part) => part.split('=', 2) as [string, string]);
  return { matchLabels: Object.fromEntries(pairs) };
}

export function crowdingFindings(node: string, movable: Pod[], emptied: Scene): FindingOrList {
  const left = withoutRoom(movable, emptied, [node]);
  if (left.length === 0) return [];
  return warning('nodes-crowded', {
    node,
    object: `${movable.length} pods`,
    message: `${named(left.map(namespacedName))} may stay Pending until ${node} is back, because the other nodes seem to have no room for all of its ${movable.length} pods.`,
    next: person('To avoid this, scale a workload down.'),
  });
}

export function deleteCommand(pod: Pod): string {
  return `kubectl delete pod -n ${namespaceOf(pod)} ${pod.metadata.name}`;
}
