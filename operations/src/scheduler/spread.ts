import { countBy } from 'es-toolkit/array/countBy';
import type { Pod, Node } from '../clients/kubernetesObjects.js';
import type { V1TopologySpreadConstraint as Constraint } from '@kubernetes/client-node';
import { isSelected, untolerated } from './nodeFilters.js';
import { namespaceOf, type Scene } from './scene.js';
import { isEmptySelector, selectedAmong, selects } from './selectors.js';

/**
 * The hard constraints of PodTopologySpread. By default, a cordoned node counts as a domain: a drained node has no
 * pods, so the minimum is zero, and pods with a small maxSkew fit on no other node.
 */
export function spreadTooFar(pod: Pod, node: Node, scene: Scene): string | undefined {
  const constraints = (pod.spec?.topologySpreadConstraints ?? [])
    .filter(({ whenUnsatisfiable }) => whenUnsatisfiable === 'DoNotSchedule')
    .map((constraint) => completed(constraint, pod.metadata.labels));
  const { labels = {} } = node.metadata;
  for (const constraint of constraints) {
    const { topologyKey, maxSkew, minDomains = 1 } = constraint;
    const domain = labels[topologyKey];
    if (domain === undefined) return `spread constraint: no label ${topologyKey}`;
    const counts = countDomains(pod, constraint, constraints, scene);
    const own = selects(constraint.labelSelector, pod.metadata.labels) ? 1 : 0;
    const least = counts.size < minDomains ? 0 : Math.min(...counts.values());
    if ((counts.get(domain) ?? 0) + own - least > maxSkew)
      return `spread constraint ${topologyKey}, maxSkew ${maxSkew}`;
  }
  return undefined;
}

/** Adds the pod's values of the labels in matchLabelKeys to the selector. Newer API servers have already merged them. */
function completed(constraint: Constraint, labels: Record<string, string> = {}): Constraint {
  const { labelSelector, matchLabelKeys = [] } = constraint;
  if (!labelSelector) return constraint;
  const own = matchLabelKeys.flatMap((key) => {
    const value = labels[key];
    return value === undefined ? [] : [{ key, operator: 'In', values: [value] }];
  });
  const matchExpressions = [...(labelSelector.matchExpressions ?? []), ...own];
  return { ...constraint, labelSelector: { ...labelSelector, matchExpressions } };
}

function countDomains(pod: Pod, constraint: Constraint, all: Constraint[], scene: Scene): Map<string, number> {
  const counts = new Map<string, number>();
  const onNode = countBy(matching(constraint, namespaceOf(pod), scene), (one) => scene.nodeNameOf(one) ?? '');
  for (const node of scene.nodes) {
    const { labels = {}, name } = node.metadata;
    if (!all.every(({ topologyKey }) => topologyKey in labels)) continue;
    if (!counted(pod, constraint, node)) continue;
    const domain = labels[constraint.topologyKey] ?? '';
    counts.set(domain, (counts.get(domain) ?? 0) + (onNode[name] ?? 0));
  }
  return counts;
}

function counted(pod: Pod, constraint: Constraint, node: Node): boolean {
  const { nodeAffinityPolicy = 'Honor', nodeTaintsPolicy = 'Ignore' } = constraint;
  if (nodeAffinityPolicy === 'Honor' && !isSelected(pod, node)) return false;
  return nodeTaintsPolicy !== 'Honor' || untolerated(pod, node) === undefined;
}

function matching({ labelSelector }: Constraint, namespace: string, scene: Scene): Pod[] {
  if (!labelSelector || (isEmptySelector(labelSelector) && !countsAllPods(scene))) return [];
  const selected = scene.podsBy(selectedAmong, labelSelector);
  return selected.filter((pod) => pod.metadata.deletionTimestamp === undefined && namespaceOf(pod) === namespace);
}

/** Whether an empty selector counts every pod, as it does since Kubernetes 1.38. The control planes get a release first. */
function countsAllPods({ nodes }: Scene): boolean {
  return nodes.some(({ status }) => Number(status?.nodeInfo?.kubeletVersion.split('.')[1]) >= 38);
}
