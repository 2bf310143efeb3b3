export {
  isDeletion,
  isMapping,
  mapping,
  valueAt,
  withValueAt,
  type Mapping,
} from '@prox-ops/operations/runtime/values';
