import { patchLayers } from '../machines/machinePatches';
import { installerImage, planCluster, type NodePlan } from '../plan';
import type { Problem } from '../problem';
import { isDeletion, valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { patchPaths } from '../reading/expand';

/** A patch of a node's machine configuration. */
export interface Layer {
  patch: object;
  /** Its place in the stack file. Undefined if prox-ops writes it. */
  at: PropertyKey[] | undefined;
}

/** Examines the patches of each node, in the order in which Talos applies them. @returns one problem for each place. */
export function inLayers(config: StackConfig, examine: (layers: Layer[], node: NodePlan) => Problem[]): Problem[] {
  const paths = patchPaths(config);
  const found = planCluster(config).nodes.flatMap((node) => {
    const patches = patchLayers(config, node, installerImage(config, 'SCHEMATIC', node.release.talos, node));
    return examine(
      patches.map((patch) => ({ patch, at: paths.get(patch) })),
      node,
    );
  });
  return [...new Map(found.map((problem) => [problem.path, problem])).values()];
}

/** Whether a patch after the one at `index` removes a setting, or a mapping that contains it. */
export function isDeletedAfter(layers: Layer[], index: number, setting: string[]): boolean {
  return layers
    .slice(index + 1)
    .some(({ patch }) => setting.some((_, last) => isDeletion(valueAt(patch, setting.slice(0, last + 1)))));
}
