import { mapping } from '@prox-ops/operations/runtime/values';

export { isMapping, mapping, valueAt, type Mapping } from '@prox-ops/operations/runtime/values';

/** A copy with one value set, or removed if it is undefined. */
export function withValueAt(whole: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const copy = { ...mapping(whole), [key]: withValueAt(mapping(whole)[key], rest, value) };
  if (copy[key] === undefined) delete copy[key];
  return copy;
}
