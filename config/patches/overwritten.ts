import { patchLayers } from '../machinePatches';
import { installerImage, planCluster } from '../plan';
import { Problem } from '../problem';
import { isMapping, mapping, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { patchPaths } from './expand';
import { patchJson } from './patchText';

/** Settings in the stack's patches that a later patch of prox-ops overwrites. */
export function overwrittenSettings(config: StackConfig): Problem[] {
  const paths = patchPaths(config);
  const found = planCluster(config).nodes.flatMap((node) => {
    const layers = patchLayers(config, node, installerImage(config, 'SCHEMATIC', node.release.talos));
    return layers.flatMap((patch, index) => {
      const at = paths.get(patch);
      if (!at) return [];
      const ours = layers.slice(index).filter((later) => !paths.has(later) && documentOf(later) === documentOf(patch));
      return ours.flatMap(scalarsOf).flatMap(([setting, value]) => {
        const wanted = valueAt(patch, setting);
        if (wanted === undefined || [patchJson(value), value].includes(patchJson(wanted))) return [];
        const ignored = `one that prox-ops overwrites with ${patchJson(value)}`;
        return [new Problem([...at, ...setting], 'a setting that a patch can change', ignored)];
      });
    });
  });
  return [...new Map(found.map((problem) => [problem.path, problem])).values()];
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
