import { rowsBelow, rowsOf, TABLE, type SettingRow } from '@prox-ops/operations/methods/settings/table';
import { isFlagList, readsNewForm, type NewPart } from '@prox-ops/operations/talosForm/newParts';
import { FORMS } from '@prox-ops/operations/talosForm/places';
import { distance } from 'fastest-levenshtein';
import semver from 'semver';
import { isTestedTalos } from '../releases/versions';

/** The first release that decodes a list of values for a flag. */
const READS_FLAG_LISTS = '1.13.6';

const DESCRIBED_KINDS = [FORMS, ...Object.values<SettingRow>(TABLE).map(({ settings }) => settings)]
  .flatMap((one) => Object.keys(one))
  .filter((name) => name.endsWith('Config') && !name.includes('.'));

/**
 * What happens to a part of a patch that the renderer does not know:
 * - `to the node`: it goes around the renderer, and only a node can judge it.
 * - `left out`: it is a setting of a newer Talos than the node's. So the same stack file serves an upgrade and its rollback.
 * - `refused`: the renderer gets it, and says what is wrong.
 */
export function routeOf(part: NewPart, talos: string): 'to the node' | 'left out' | 'refused' {
  // A later release may have any name, also one that is close to an older one.
  if (meantName(part) !== undefined && isTestedTalos(talos)) return 'refused';
  if (readsNewForm(talos) || (isFlagList(part) && semver.gte(talos, READS_FLAG_LISTS))) return 'to the node';
  return part.what !== 'value' && isOfDescribedDocument(part.setting) ? 'left out' : 'refused';
}

/** Whether the table of settings, or the older form, has exactly this document or field. */
export function isDescribed({ what, setting }: NewPart): boolean {
  return what !== 'value' && hasRows(setting);
}

function hasRows(setting: string): boolean {
  return Object.hasOwn(FORMS, setting) || rowsOf(setting).length + rowsBelow(setting).length > 0;
}

/** No release has added a field to the main document that an older one could do without. */
function isOfDescribedDocument(setting: string): boolean {
  return /^[A-Z]/.test(setting) && hasRows(setting.split('.').slice(0, 2).join('.'));
}

/** The known kind, field or value of which a new part is probably a misspelling. */
export function meantName(part: NewPart): string | undefined {
  const { what, setting, word, known } = part;
  const isKind = what === 'document' && word === setting;
  if (isDescribed(part) && (isKind || what === 'field')) return undefined;
  return likelyMeant(word, isKind ? [...known, ...DESCRIBED_KINDS] : known);
}

/** Short names, like xfs and nfs, differ in one letter anyway. All kinds end alike. */
function likelyMeant(word: string, known: string[]): string | undefined {
  const length = word.replace(/Config$/, '').length;
  const most = length < 4 ? 0 : length < 6 ? 1 : 2;
  const away = (name: string): number => distance(word.toLowerCase(), name.toLowerCase());
  const [best] = known
    .filter((name) => away(name) <= most || name === `${word}Config`)
    .sort((a, b) => away(a) - away(b));
  return best;
}
