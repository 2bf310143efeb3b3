import type { KubeObject, Node } from '../clients/kubernetesObjects.js';
import type { V1LabelSelector, V1NodeSelectorRequirement, V1NodeSelectorTerm } from '@kubernetes/client-node';

type Labels = Readonly<Record<string, string>>;

/** Whether a label selector matches. An absent selector matches nothing, an empty one everything. */
export function selects(selector: V1LabelSelector | undefined, labels: Labels = {}): boolean {
  if (!selector) return false;
  const equal = Object.entries(selector.matchLabels ?? {}).every(([key, value]) => labels[key] === value);
  return equal && (selector.matchExpressions ?? []).every((requirement) => meets(requirement, labels));
}

/** Keys for an index. Labels that a selector matches share at least one key with it. Every object has the empty key. */
export function keysOfLabels({ metadata }: KubeObject): string[] {
  return ['', ...Object.entries(metadata.labels ?? {}).map(([key, value]) => `${key}=${value}`)];
}

export function keysOfSelector({ matchLabels = {}, matchExpressions = [] }: V1LabelSelector = {}): string[] {
  const [label] = Object.entries(matchLabels);
  const among = matchExpressions.find(({ operator }) => operator === 'In');
  return label ? [label.join('=')] : (among?.values?.map((value) => `${among.key}=${value}`) ?? ['']);
}

export function isEmptySelector(selector: V1LabelSelector): boolean {
  return Object.keys(selector.matchLabels ?? {}).length === 0 && (selector.matchExpressions ?? []).length === 0;
}

/** Whether labels meet one requirement. Unknown operators match nothing. */
function meets({ key, operator, values = [] }: V1NodeSelectorRequirement, labels: Labels): boolean {
  const value = labels[key];
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    case 'Gt':
      return isLess(values[0], value);
    case 'Lt':
      return isLess(value, values[0]);
    default:
      return false;
  }
}

function isLess(left = '', right = ''): boolean {
  const whole = /^[+-]?\d+$/;
  return whole.test(left) && whole.test(right) && BigInt(left) < BigInt(right);
}

/** Whether the node matches any term. A term without requirements matches no node. */
export function matchesTerms(terms: V1NodeSelectorTerm[], node: Node): boolean {
  const { labels = {}, name } = node.metadata;
  return terms.some(({ matchExpressions = [], matchFields = [] }) => {
    if (matchExpressions.length + matchFields.length === 0) return false;
    const fields = matchFields.every((field) => meets(field, { 'metadata.name': name }));
    return fields && matchExpressions.every((requirement) => meets(requirement, labels));
  });
}
