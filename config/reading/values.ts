export {
  isDeletion,
  isMapping,
  mapping,
  valueAt,
  withValueAt,
  type Mapping,
} from '@prox-ops/operations/runtime/values';

/** Empty for everything but a list. */
export function listOf(value: unknown): unknown[] {
  return Array.isArray(value) ? value : [];
}

/** The texts in a list. A secret that is still encrypted is not one. */
export function textsIn(list: unknown): string[] {
  return listOf(list).filter((value) => typeof value === 'string');
}

/** In the order of their keys, so that a digest does not depend on the order in the stack file. */
export function sortedEntries(value: object = {}): [key: string, value: unknown][] {
  return Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1));
}
