import { Problem } from '../problem';
import { isMapping, mapping, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, type Layer } from './layers';
import { patchJson } from '../reading/patchText';

/** Settings in the stack's patches that a later patch of prox-ops overwrites. */
export function overwrittenSettings(config: StackConfig): Problem[] {
  return inLayers(config, overwrittenIn);
}

function overwrittenIn(layers: Layer[]): Problem[] {
  return layers.flatMap(({ patch, at }, index) => {
    if (!at) return [];
    const ours = layers.slice(index).filter((later) => !later.at && documentOf(later.patch) === documentOf(patch));
    return ours
      .flatMap((later) => scalarsOf(later.patch))
      .flatMap(([setting, value]) => {
        const wanted = valueAt(patch, setting);
        if (wanted === undefined || [patchJson(value), value].includes(patchJson(wanted))) return [];
        const ignored = `one that prox-ops overwrites with ${patchJson(value)}`;
        return [
          new Problem(
            [...at, ...setting],
            'a setting that a patch can change',
            ignored,
            `This setting has no effect, because prox-ops overwrites it with ${patchJson(value)}. ` +
              'Remove it from the patch.',
          ),
        ];
      });
  });
}

function documentOf(patch: object): string {
  return JSON.stringify([mapping(patch).kind, mapping(patch).name]);
}

/** Without lists, which Talos appends. */
function scalarsOf(patch: object): [path: string[], value: unknown][] {
  return Object.entries(patch).flatMap(([key, value]): [string[], unknown][] => {
    if (isMapping(value)) return scalarsOf(value).map(([path, inner]) => [[key, ...path], inner]);
    return Array.isArray(value) ? [] : [[[key], value]];
  });
}
