import { patchInOlderForm } from '../reading/translated';
import type { NodeConfig, StackConfig } from '../schema';
import { valueAt } from '../reading/values';

export type Patch = Record<string, unknown>;

/** A patch of the stack file in its older form, with the nodes that get it. */
export interface PatchWithNodes {
  at: string[];
  patch: Patch;
  nodes: [name: string, node: NodeConfig][];
}

export function receivedPatches(config: Pick<StackConfig, 'talos' | 'nodes'>): PatchWithNodes[] {
  const all = Object.entries(config.nodes);
  const each = (at: string[], patches: Patch[], nodes: PatchWithNodes['nodes']): PatchWithNodes[] =>
    patches.flatMap((written, index) =>
      patchInOlderForm(written).map((patch) => ({ at: [...at, String(index)], patch, nodes })),
    );
  return [
    ...Object.entries(config.talos.patches).flatMap(([group, patches]) => {
      const nodes = all.filter(([, { role, variant }]) => ['cluster', role, variant].includes(group));
      return each(['talos', 'patches', group], patches, nodes);
    }),
    ...all.flatMap(([name, node]) => each(['nodes', name, 'patches'], node.patches, [[name, node]])),
  ];
}

/** The expression by which a volume selects its disk. */
export function selectorOf(patch: Patch): string | undefined {
  const match = valueAt(patch, ['provisioning', 'diskSelector', 'match']);
  return typeof match === 'string' ? match : undefined;
}
