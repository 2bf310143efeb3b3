import { tracedLayers } from '../machines/machinePatches';
import { installerImage, planCluster, type NodePlan } from '../plan';
import { grouped, type Problem } from '../problem';
import { isDeletion, isMapping, valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { patchPaths } from '../reading/expand';

/** A patch of a node's machine configuration. */
export interface PatchLayer {
  patch: Mapping;
  /** Its place in the stack file. Undefined if prox-ops writes it. */
  at: PropertyKey[] | undefined;
}

type Examination = (layers: PatchLayer[], node: NodePlan) => Iterable<Problem>;

/** Examines the patches of each node, in the order in which Talos applies them. @returns the problems, grouped. */
export function inLayers(config: StackConfig, examine: Examination): Problem[] {
  const paths = patchPaths(config);
  const found = planCluster(config).nodes.flatMap((node) => {
    const patches = tracedLayers(config, node, installerImage(config, 'SCHEMATIC', node.release.talos, node));
    const layers = patches.map(({ patch, written }) => ({ patch, at: paths.get(written) }));
    return [...examine(layers, node)];
  });
  return grouped(found);
}

/** The single values and the lists of a patch, with their paths. */
export function settingsOf(patch: object, path: string[] = []): [setting: string[], value: unknown][] {
  return Object.entries(patch).flatMap(([key, value]): [string[], unknown][] =>
    isMapping(value) ? settingsOf(value, [...path, key]) : [[[...path, key], value]],
  );
}

/** Whether a patch after the one at `index` removes a setting, or a mapping that contains it. */
export function isDeletedAfter(layers: PatchLayer[], index: number, setting: string[]): boolean {
  return layers
    .slice(index + 1)
    .some(({ patch }) => setting.some((_, last) => isDeletion(valueAt(patch, setting.slice(0, last + 1)))));
}
