import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import type { ClusterState } from '@prox-ops/operations/node/status';
import type { Schematics } from '@prox-ops/operations/preflight/installed';
import type { NodePlan } from '../../config/plan';
import { valueAt } from '../../config/reading/values';
import { splitUrn } from '../run/urn';
import { NODE_READY_TYPE, SCHEMATIC_TYPE, type StackState } from '../engine/state';

/** Differences to the stack file, in words, by node. Nodes without a difference are left out. */
export type Staleness = Record<string, string[]>;

/** Schematic ids by variant, from the last update. Only the image factory can compute an id. */
export function wantedSchematics(state: StackState): Record<string, string> {
  const made = state.resources().filter(({ type }) => type === SCHEMATIC_TYPE);
  return Object.fromEntries(made.map(({ urn, id = '' }) => [splitUrn(urn).name.replace(/^schematic-/, ''), id]));
}

/** The own installers of nodes, from the state: a machine cannot report one. */
export function recordedInstallers(state: Pick<StackState, 'ofNode'>, nodes: NodePlan[]): Schematics {
  const recorded = nodes.map(({ name }) => {
    const ready = state.ofNode(name).find(({ type }) => type === NODE_READY_TYPE);
    return [name, { id: String(valueAt(ready?.inputs, ['release', 'schematic'])) }] as const;
  });
  return Object.fromEntries(recorded.filter(([, { id }]) => isOwnInstaller(id)));
}

export function stalenessOf(
  planned: NodePlan[],
  state: ClusterState,
  installed: Schematics,
  wanted: Record<string, string>,
): Staleness {
  const stale = planned.map((node) => {
    const now = state.nodes.find(({ name }) => name === node.name);
    const differs = [
      ...differing('Talos', now?.talos, node.release.talos),
      ...differing('kubelet', now?.kubelet, node.release.kubernetes),
      ...differingImage(node, installed[node.name], wanted[node.variant]),
    ];
    return [node.name, differs] as const;
  });
  return Object.fromEntries(stale.filter(([, differs]) => differs.length > 0));
}

function differing(what: string, found: string | undefined, wanted: string): string[] {
  return found === wanted ? [] : [`${what} ${found || 'unknown'}, wanted ${wanted}`];
}

function differingImage(
  node: NodePlan,
  found: Schematics[string] | undefined,
  schematic: string | undefined,
): string[] {
  // A machine that does not answer is not known to differ.
  if (!found || ('trouble' in found && !found.hasNone)) return [];
  const id = 'id' in found ? found.id : 'none';
  if (node.installer !== undefined || isOwnInstaller(id))
    return differing('image', id, node.installer ?? 'that of the factory');
  // An adopted machine keeps its image, although the next one may need other kernel arguments.
  if (node.found || schematic === undefined || id === schematic) return [];
  return [`schematic ${id.slice(0, 12)}, wanted ${schematic.slice(0, 12)}`];
}
