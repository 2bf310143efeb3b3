import type { Node, Pod } from '../clients/kubernetesObjects.js';
import { named } from '../runtime/words.js';
import { keptApart } from './fit.js';
import { cordoned, type Filter, portTaken, selectedAway, tainted, tooSmall, untolerated } from './nodeFilters.js';
import type { Scene } from './scene.js';
import { spreadTooFar } from './spread.js';
import { claimElsewhere, volumesElsewhere } from './volumeFilters.js';

/** The scheduler's filters in words. Those that last come first: room on a node does not help a pod whose volume is elsewhere. */
const CAUSES: [Filter, (nodes: string, why: string) => string][] = [
  [claimElsewhere, (nodes, claim) => `the volume of its claim ${claim} cannot be used on ${nodes}`],
  [selectedAway, (nodes) => `its node selector or affinity excludes ${nodes}`],
  [volumesElsewhere, (nodes, why) => `it cannot get its volumes on ${nodes} (${why})`],
  [cordoned, (nodes) => `a cordon keeps it off ${nodes}`],
  [tainted, (nodes, taint) => `it does not tolerate the ${taint} on ${nodes}`],
  [portTaken, (nodes, why) => `its ${why} on ${nodes}`],
  [tooSmall, (nodes, why) => `it does not fit on ${nodes} (${why})`],
  [spreadTooFar, (nodes, why) => `it is kept off ${nodes} by a topology ${why}`],
  [keptApart, (nodes, why) => `it is kept off ${nodes} by ${why}`],
];

/** Why no node except those that are away can run the pod, to follow "because". */
export function whyNowhereElse(pod: Pod, scene: Scene, away: readonly string[]): string {
  const others = scene.nodes.filter(({ metadata }) => !away.includes(metadata.name));
  if (others.length === 0) return 'the cluster has no other node';
  // Control planes usually run no applications, so they are named only if no other node is left.
  const usual = others.filter((node) => untolerated(pod, node)?.key !== 'node-role.kubernetes.io/control-plane');
  if (usual.length === 0) return 'all other nodes are control planes, which run no applications';
  return whyNotOn(pod, usual, scene, 'the other nodes');
}

/** Why the pod cannot run on these nodes, to follow "because". @param all names them if they have one cause. */
export function whyNotOn(pod: Pod, nodes: Node[], scene: Scene, all: string): string {
  const causes = new Map<string, { names: string[]; inWords: (nodes: string) => string }>();
  for (const node of nodes) {
    const [filter, words] = CAUSES.find(([one]) => one(pod, node, scene) !== undefined) ?? [];
    if (!filter || !words) continue;
    const inWords = (names: string): string => words(names, filter(pod, node, scene) ?? '');
    const key = inWords(all);
    causes.set(key, { inWords, names: [...(causes.get(key)?.names ?? []), node.metadata.name] });
  }
  return [...causes.values()]
    .map(({ names, inWords }) => inWords(causes.size === 1 ? all : named(names, 3)))
    .join(', and ');
}
