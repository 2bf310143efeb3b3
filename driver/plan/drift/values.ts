import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { differenceOf } from '../machines/configuration';
import { changesWithStaged } from '../machines/settings';
import type { MachineDifference } from '../rollPlan';
import type { Sides } from './sides';

/**
 * A node's edited Talos settings with their values, as a plan shows them.
 * @param next its machine configuration. @param encrypted the values that the stack file has as secrets.
 */
export function editedValues(
  { wanted: { name: node }, recorded, live }: Sides,
  next: string | undefined,
  edits: readonly NodeDifference[],
  encrypted: string[],
): MachineDifference[] {
  const of = 'configuration';
  const edited = edits.filter((one) => one.node === node && one.of === of);
  const { configuration: active, stored = active } = live;
  if (edited.length === 0 || !next || !active || !stored || !recorded.configuration) return [];
  return changesWithStaged(
    [documentsOf(active), documentsOf(stored)],
    documentsOf(next),
    documentsOf(recorded.configuration),
  )
    .filter(({ name }) => edited.some(({ setting }) => setting === name))
    .map((change) => differenceOf(node, change, encrypted))
    .map(({ setting, live: has, next: gets }) => ({ node, of, setting, live: has, next: gets }));
}
