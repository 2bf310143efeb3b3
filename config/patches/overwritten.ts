import { Problem } from '../problem';
import { mapping, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, settingsOf, type Layer } from './layers';
import { patchJson } from '../reading/patchText';

/** Settings in the stack's patches that a later patch of prox-ops overwrites. */
export function overwrittenSettings(config: StackConfig): Problem[] {
  return inLayers(config, overwrittenIn);
}

function* overwrittenIn(layers: Layer[]): Generator<Problem> {
  for (const [index, { patch, at }] of layers.entries()) {
    if (!at) continue;
    const ours = layers.slice(index).filter((later) => !later.at && documentOf(later.patch) === documentOf(patch));
    for (const [setting, value] of ours.flatMap((later) => settingsOf(later.patch))) {
      const wanted = valueAt(patch, setting);
      // Talos appends lists.
      if (Array.isArray(value) || wanted === undefined) continue;
      if (![patchJson(value), value].includes(patchJson(wanted)))
        yield new Problem(
          [...at, ...setting],
          'a setting that a patch can change',
          `one that prox-ops overwrites with ${patchJson(value)}`,
          `This setting has no effect, because prox-ops overwrites it with ${patchJson(value)}. Remove it from the patch.`,
        );
    }
  }
}

function documentOf(patch: object): string {
  return JSON.stringify([mapping(patch).kind, mapping(patch).name]);
}
