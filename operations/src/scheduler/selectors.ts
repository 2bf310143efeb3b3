import { uniqBy } from 'es-toolkit/array/uniqBy';
import { memoize } from 'es-toolkit/function/memoize';
import { lookupBy } from '../runtime/lookup.js';
import { onceForEach } from '../runtime/onceForEach.js';
import type { KubeObject, Node } from '../clients/kubernetesObjects.js';
import type { V1LabelSelector, V1NodeSelectorRequirement, V1NodeSelectorTerm } from '@kubernetes/client-node';

type Labels = Readonly<Record<string, string>>;

/** Whether a label selector matches. An absent selector matches nothing, an empty one everything. */
export function selects(selector: V1LabelSelector | undefined, labels: Labels = {}): boolean {
  if (!selector) return false;
  const equal = Object.entries(selector.matchLabels ?? {}).every(([key, value]) => labels[key] === value);
  return equal && (selector.matchExpressions ?? []).every((requirement) => meets(requirement, labels));
}

/*
 * An index has the values of all labels that a selector names. One label is not enough, because many applications share
 * each of Helm's. The selectors of a cluster use only a few combinations of names.
 */

function keyOf(names: string[], labels: Labels = {}): string {
  return names.map((name) => `${name}=${labels[name]}`).join();
}

/** The labels that a selector matches have one of these keys. */
function indexOf({ matchLabels = {}, matchExpressions = [] }: V1LabelSelector = {}) {
  const among = matchExpressions.find(({ operator }) => operator === 'In');
  const wanted = among?.values?.map((value) => ({ ...matchLabels, [among.key]: value })) ?? [matchLabels];
  const names = Object.keys(wanted[0] ?? {});
  return { names, keys: wanted.map((labels) => keyOf(names, labels)) };
}

const lookupByLabels = memoize(
  (names: string[]) => lookupBy<KubeObject>(({ metadata }) => [keyOf(names, metadata.labels)]),
  {
    getCacheKey: String,
  },
);

export function selectedAmong<T extends KubeObject>(objects: readonly T[], selector: V1LabelSelector | undefined): T[] {
  const { names, keys } = indexOf(selector);
  return lookupByLabels(names)(objects, keys).filter(({ metadata }) => selects(selector, metadata.labels));
}

/** @returns a lookup of the objects whose selectors may match some labels. */
export function lookupBySelector<T>(selectorsOf: (object: T) => (V1LabelSelector | undefined)[]) {
  const lookup = lookupBy<T>((object) => selectorsOf(object).flatMap((selector) => indexOf(selector).keys));
  const namesOf = (selector: V1LabelSelector | undefined): string[] => indexOf(selector).names;
  const namesIn = onceForEach((objects: readonly T[]) => uniqBy(objects.flatMap(selectorsOf).map(namesOf), String));
  return (objects: readonly T[], labels?: Labels): T[] =>
    lookup(
      objects,
      namesIn(objects).map((names) => keyOf(names, labels)),
    );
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
