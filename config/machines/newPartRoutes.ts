import { rowsBelow, rowsOf } from '@prox-ops/operations/methods/settings/table';
import { isFlagList, readsNewForm, type NewPart } from '@prox-ops/operations/talosForm/newParts';
import { FORMS } from '@prox-ops/operations/talosForm/places';
import semver from 'semver';

/** The first release that decodes a list of values for a flag. */
const READS_FLAG_LISTS = '1.13.6';

/**
 * What happens under a contract up to v1.13 to a part of a patch that Talos 1.13 does not know:
 * - `to the node`: it is added to the rendered text.
 * - `left out`: it is a setting of a newer Talos than the node's. So the same stack file serves an upgrade and its rollback.
 * - `refused`: the node cannot read it, and would have something else without it.
 */
export function routeOf(part: NewPart, talos: string): 'to the node' | 'left out' | 'refused' {
  if (readsNewForm(talos) || (isFlagList(part) && semver.gte(talos, READS_FLAG_LISTS))) return 'to the node';
  return part.what !== 'value' && isOfDescribedDocument(part.setting) ? 'left out' : 'refused';
}

function hasRows(setting: string): boolean {
  return Object.hasOwn(FORMS, setting) || rowsOf(setting).length + rowsBelow(setting).length > 0;
}

/** No release has added a field to the main document that an older one could do without. */
function isOfDescribedDocument(setting: string): boolean {
  return /^[A-Z]/.test(setting) && hasRows(setting.split('.').slice(0, 2).join('.'));
}
