import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { propertyWith } from '@prox-ops/operations/vmOptions/optionTable';
import { vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import type { Stack } from '@pulumi/pulumi/automation';
import { nextVm } from '../../../config/machines/vmHardware';
import { bootConfiguration } from '../../../config/nodes/bootConfiguration';
import { hasSecureBoot } from '../../../config/nodes/images';
import { describeMachine, planCluster } from '../../../config/plan';
import { topProperty } from '../../../config/planner/vmProperties';
import { mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { nestedSecrets, withPlaintexts } from '../access/stackSecrets';
import { currentSchematicId } from '../state/schematics';
import { stackConfig } from '../../stack/stackFile';
import { appliedVm, changedProperties, lostInRefresh } from './appliedVm';
import type { ResourceChange } from '../pulumi/changes';
import { plain, type StateEntry } from '../state/deployment';
import { type StackState, VM_TYPE } from '../state/state';
import { nodeOfResource } from '../../run/urn';

/*
 * The provider compares the stack file with a VM's outputs, into which a refresh or an update may have read manual
 * changes. It would undo an undecided one, and see nothing to do for a kept one.
 */

type State = Pick<StackState, 'ofNode'>;

/** Lets the engine ignore the manual changes that the state has. */
export async function undecidedIn(stack: Stack, state: StackState): Promise<Pick<RunContext, 'nodes'>> {
  const names = state
    .resources()
    .flatMap(({ type, urn, parent }) => (type === VM_TYPE && nodeOfResource(urn, parent)) || []);
  const changed = names.filter(
    (name) => readByProvider(state, name).length > 0 || 'description' in lostInRefresh(state, name),
  );
  if (changed.length === 0) return {};
  const config = withPlaintexts(await stackConfig(stack), await nestedSecrets(stack));
  const nodes = changed.map((name) => {
    const notes = hasOnlyNewNotes(config, state, name) ? ['description'] : [];
    return [name, { found: { undecided: byDecision(config, state, name).undecided.concat(notes) } }] as const;
  });
  return { nodes: Object.fromEntries(nodes) };
}

/** A resource of a preview, as it would be if the provider had read no manual change. */
export function againstApplied(config: StackConfig, state: State, change: ResourceChange): ResourceChange {
  const { type, node, before, after, ops, paths = [] } = change;
  if (type !== VM_TYPE || node === undefined || !before || !after) return change;
  const lost = lostInRefresh(state, node);
  const { undecided, edited } = byDecision(config, state, node);
  const unseen = edited.filter((property) => !paths.map(topProperty).includes(property));
  return {
    ...change,
    before: { ...before, ...lost },
    // For an ignored property, the engine copies the old input.
    after: { ...after, ...Object.fromEntries(Object.entries(lost).filter(([key]) => undecided.includes(key))) },
    ...(unseen.length > 0 && {
      unseen,
      paths: [...paths, ...unseen],
      ops: ops.map((op) => (op === 'same' ? 'update' : op)),
    }),
  };
}

/**
 * Whether a refresh has read notes into a description that would otherwise stay. A preview would replace the VM for them.
 * @param config with its plaintexts, which are part of the description's digest.
 */
function hasOnlyNewNotes(config: StackConfig, state: StackState, name: string): boolean {
  const { description } = lostInRefresh(state, name);
  const node = description === undefined ? undefined : planCluster(config).nodes.find((one) => one.name === name);
  if (!node) return false;
  const { variant, release, installer } = node;
  const image = installer ?? currentSchematicId(config, state, variant) ?? '';
  return (
    description === describeMachine(release, image, bootConfiguration(config, node), hasSecureBoot(config, variant))
  );
}

/** The properties of a node's VM whose outputs have a manual change. */
function readByProvider(state: State, node: string): string[] {
  const vm = state.ofNode(node).find(({ type }) => type === VM_TYPE) as StateEntry | undefined;
  // After a failed update, the difference is work that is left.
  if (!vm?.outputs || vm['pendingReplacement'] || vm['initErrors']) return [];
  const applied = appliedVm(state, node) ?? {};
  const unread = { agent: undefined, initialization: undefined };
  return changedProperties({ ...applied, ...unread, ...mapping(plain(vm.outputs)) }, applied);
}

/** These properties, by whether the stack file has been edited there since the last update. */
function byDecision(config: StackConfig, state: State, node: string): Record<'undecided' | 'edited', string[]> {
  const read = readByProvider(state, node);
  const wanted = read.length > 0 ? planCluster(config).nodes.find(({ name }) => name === node) : undefined;
  if (!wanted) return { undecided: [], edited: [] };
  const edits = vmDifferences(plannedOptions(appliedVm(state, node) ?? {}), plannedOptions(nextVm(config, wanted)));
  const isEdited = (property: string): boolean => edits.some(({ option }) => propertyWith(option) === property);
  const followed = read.filter((property) => !wanted.keeps?.map(topProperty).includes(property));
  return { undecided: followed.filter((property) => !isEdited(property)), edited: followed.filter(isEdited) };
}
