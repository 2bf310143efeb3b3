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
