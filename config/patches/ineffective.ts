import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { isNewSetting, nameOf } from '@prox-ops/operations/talosForm/newParts';
import { isForControlPlanes } from '@prox-ops/operations/talosForm/places';
import { isZero, leavesOf, placeIn } from '../machines/lostValues';
import { Problem } from '../problem';
import { mapping, valueAt, type Mapping, isDeletion } from '../reading/values';
import { isDeletedAfter, type PatchLayer } from './layers';
import { patchPaths } from '../reading/expand';
import type { StackConfig } from '../schema';

/** The values in the stack's patches that do not arrive, although no later patch changes them. @param configuration what the layers render. */
export function* ineffectiveValues(layers: PatchLayer[], configuration: string): Generator<Problem> {
  const documents = documentsOf(configuration);
  for (const [index, { patch, at }] of layers.entries()) {
    const name = nameOf(patch);
    const rendered = documents.find((one) => nameOf(one) === name);
    if (!at || !rendered) continue;
    const later = layers.slice(index).filter((one) => nameOf(one.patch) === name);
    for (const path of leavesOf(patch)) {
      const list = path.findIndex((key) => typeof key === 'number');
      const setting = path.slice(0, list < 0 ? undefined : list).map(String);
      if (isDeletedAfter(later, 0, setting) || later.slice(1).some((one) => valueAt(one.patch, setting) !== undefined))
        continue;
      const why = whyLost(patch, rendered, path);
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

/** Documents for control planes, in a list of patches that only workers get. */
export function documentsForControlPlanes(config: StackConfig): Problem[] {
  return [...patchPaths(config)].flatMap(([patch, at]) => {
    const role = at[0] === 'nodes' ? config.nodes[String(at[1])]?.role : at[2];
    if (role !== 'worker' || !isForControlPlanes(mapping(patch)) || isDeletion(patch)) return [];
    const kind = String(mapping(patch)['kind']);
    const text = `${kind} has no effect here, because only control planes read it. Move it to talos.patches.controlplane.`;
    return new Problem(at, 'a document that a worker reads', kind, text);
  });
}
