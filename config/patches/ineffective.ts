import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { isNewSetting, nameOf } from '@prox-ops/operations/talosForm/newParts';
import { isZero, leavesOf, placeIn } from '../machines/lostValues';
import { Problem } from '../problem';
import { mapping, valueAt, type Mapping } from '../reading/values';
import { isDeletedAfter, type PatchLayer } from './layers';

/** The values in the stack's patches that do not arrive, although no later patch changes them. @param configuration what the layers render. */
export function* ineffectiveValues(layers: PatchLayer[], configuration: string): Generator<Problem> {
  const documents = documentsOf(configuration);
  for (const [index, { patch, at }] of layers.entries()) {
    const name = nameOf(mapping(patch));
    const rendered = documents.find((one) => nameOf(one) === name);
    if (!at || !rendered) continue;
    const later = layers.slice(index).filter((one) => nameOf(mapping(one.patch)) === name);
    for (const path of leavesOf(patch)) {
      const list = path.findIndex((key) => typeof key === 'number');
      const setting = path.slice(0, list < 0 ? undefined : list).map(String);
      if (isDeletedAfter(later, 0, setting) || later.slice(1).some((one) => valueAt(one.patch, setting) !== undefined))
        continue;
      const why = whyLost(mapping(patch), rendered, path);
      const shown = path.join('.');
      if (why !== undefined)
        yield new Problem(at, `${shown} with an effect`, 'none', `${shown} has no effect, because ${why}`);
    }
  }
}

function whyLost(patch: Mapping, rendered: Mapping, path: (string | number)[]): string | undefined {
  const place = placeIn(rendered, patch, path);
  const [wanted, kept] = [valueAt(patch, path), place && valueAt(rendered, place)];
  const keys = path.filter((key) => typeof key === 'string');
  const isDeletion = path.some((_, end) => valueAt(patch, [...path.slice(0, end), '$patch']) !== undefined);
  if (isDeletion || keys.includes('$plain')) return undefined;
  if (kept === undefined) {
    // The library omits an `encryption` without a provider and keys, with all that is in it.
    const { kind } = patch;
    const isOmitted = typeof kind === 'string' && keys.length > 1 && !isNewSetting([kind, ...keys]);
    return isOmitted && (!isZero(wanted) || !place)
      ? `Talos ignores ${keys[0]} without its other settings. Complete it, or remove it.`
      : undefined;
  }
  // A field for text has `0` and `false` as text.
  if (!isZero(wanted) || kept === null || isZero(kept) || kept === JSON.stringify(wanted)) return undefined;
  return `${JSON.stringify(wanted)} does not overwrite a default of Talos or an earlier patch. To remove that value, use \`$patch: delete\`.`;
}
