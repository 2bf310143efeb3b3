import type { Pod, Node } from '../clients/kubernetesObjects.js';
import type { V1PodAffinityTerm } from '@kubernetes/client-node';
import { cordoned, type Filter, portTaken, selectedAway, tainted, tooSmall } from './nodeFilters.js';
import { allocatableOf, requestsOf } from './requests.js';
import { namespaceOf, type Scene } from './scene.js';
import { lookupBySelector, selectedAmong } from './selectors.js';
import { spreadTooFar } from './spread.js';
import { volumesElsewhere } from './volumeFilters.js';

/**
 * The default filters of kube-scheduler in the same order (Kubernetes v1.30 to v1.36). The scheduler has no API for
 * this, so its documented rules are implemented here, and a test compares them with the real scheduler. Not covered:
 * dynamic resource claims, scheduler extenders, pods of other schedulers, and preemption.
 */
const FILTERS: Filter[] = [
  cordoned,
  tainted,
  selectedAway,
  portTaken,
  tooSmall,
  volumesElsewhere,
  spreadTooFar,
  keptApart,
];

const podsByAntiAffinity = lookupBySelector<Pod>((pod) => antiAffinityOf(pod).map((term) => term.labelSelector));

/** Why the pod cannot run on the node; undefined if it can. The scene must not include the pod itself. */
export function whyNot(pod: Pod, node: Node, scene: Scene): string | undefined {
  for (const filter of FILTERS) {
    const why = filter(pod, node, scene);
    if (why !== undefined) return why;
  }
  return undefined;
}

/** Names of nodes that can run the pod: its present one if that can, and the first of the others. */
export function fitOf(pod: Pod, scene: Scene): string[] {
  const own = scene.node(pod.spec?.nodeName);
  const fits = (node: Node): boolean => whyNot(pod, node, scene) === undefined;
  const other = scene.nodes.find((node) => node !== own && fits(node));
  return [own && fits(own) ? own : undefined, other].flatMap((node) => node?.metadata.name ?? []);
}

/** InterPodAffinity: required terms of the pod, and the anti-affinity of running pods. */
export function keptApart(pod: Pod, node: Node, scene: Scene): string | undefined {
  const missed = missesAffinity(pod, node, scene);
  if (missed !== undefined) return missed;
  /** Whether the anti-affinity of `owner` matches `target`, and `running` is in the same domain as the node. */
  const repels = (owner: Pod, target: Pod, running: Pod): boolean =>
    antiAffinityOf(owner).some((term) => {
      const domain = node.metadata.labels?.[term.topologyKey];
      if (domain === undefined || domainOf(running, term.topologyKey, scene) !== domain) return false;
      return scene.matches(term, namespaceOf(owner), target);
    });
  const avoided = antiAffinityOf(pod).flatMap((term) => scene.podsBy(selectedAmong, term.labelSelector));
  if (avoided.some((other) => repels(pod, other, other))) return 'pod anti-affinity';
  const avoiding = scene.podsBy(podsByAntiAffinity, pod.metadata.labels);
  return avoiding.some((other) => repels(other, pod, other)) ? "another pod's anti-affinity" : undefined;
}

function antiAffinityOf({ spec }: Pod): V1PodAffinityTerm[] {
  return spec?.affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
}

/** The value of the topology key on the node that a pod runs on. */
function domainOf(pod: Pod, key: string, scene: Scene): string | undefined {
  return scene.node(scene.nodeNameOf(pod))?.metadata.labels?.[key];
}

/** All terms must match the same pods. The first pod of a group with affinity to itself may start without others. */
function missesAffinity(pod: Pod, node: Node, scene: Scene): string | undefined {
  const terms = pod.spec?.affinity?.podAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  if (terms.length === 0) return undefined;
  const namespace = namespaceOf(pod);
  const { labels = {} } = node.metadata;
  const lacking = terms.find(({ topologyKey }) => !(topologyKey in labels));
  if (lacking) return `pod affinity: no label ${lacking.topologyKey}`;
  const matching = scene
    .podsBy(selectedAmong, terms[0]?.labelSelector)
    .filter((other) => terms.every((term) => scene.matches(term, namespace, other)));
  const near = terms.every(({ topologyKey }) =>
    matching.some((other) => domainOf(other, topologyKey, scene) === labels[topologyKey]),
  );
  if (near) return undefined;
  const isFirst = !matching.some((other) => terms.some(({ topologyKey }) => domainOf(other, topologyKey, scene)));
  return isFirst && terms.every((term) => scene.matches(term, namespace, pod)) ? undefined : 'pod affinity';
}

/**
 * Pods that do not fit on the nodes that are not `closed`. This is an estimate that places the largest pod first, on
 * the node with the most free CPU. The scheduler may find a better solution.
 */
export function withoutRoom(pods: Pod[], emptied: Scene, closed: readonly string[]): Pod[] {
  const left: Pod[] = [];
  const scene = emptied.without([]);
  const open = scene.nodes.filter(({ metadata }) => !closed.includes(metadata.name));
  const rooms = open.map((node) => ({ node, cpu: freeCpu(scene, node) }));
  for (const pod of [...pods].sort((a, b) => weight(b) - weight(a))) {
    const room = rooms.toSorted((a, b) => b.cpu - a.cpu).find(({ node }) => whyNot(pod, node, scene) === undefined);
    if (room) {
      scene.place(pod, room.node.metadata.name);
      room.cpu -= requestsOf(pod)['cpu'] ?? 0;
    } else left.push(pod);
  }
  return left;
}

function weight(pod: Pod): number {
  const { cpu = 0, memory = 0 } = requestsOf(pod);
  return cpu + memory / 2 ** 20;
}

function freeCpu(scene: Scene, node: Node): number {
  return (allocatableOf(node)['cpu'] ?? 0) - (scene.requestsOn(node.metadata.name)['cpu'] ?? 0);
}
