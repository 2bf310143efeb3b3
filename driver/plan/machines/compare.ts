import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import type { NodeEdit } from '@prox-ops/operations/preflight/rules/pods/placement';
import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import type { VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import type { NodePlan } from '../../../config/plan';
import { valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { CONFIGURATION_TYPE, DATA_DISK_SIZE_TYPE, NODE_READY_TYPE, type StackState } from '../../engine/state/state';
import { plain, type StateEntry } from '../../engine/state/deployment';
import { FOUND_CONFIGURATION } from '../../engine/state/foundConfiguration';
import { differenceOf } from './configuration';
import { byHardwareAddress } from '@prox-ops/operations/talosForm/mainDocument';
import { compareImage, type LiveImage, hasContentsOf } from './image';
import { rewrittenForm } from './newForm';
import { nodeEditOf } from './nodeEdits';
import { changesWithStaged } from '@prox-ops/operations/talosForm/valueChanges';
import { compareVm } from './vm';
import { appliedVm, inputsOf } from '../../engine/vms/appliedVm';
import { macsOf } from '@prox-ops/operations/vmOptions/nicNames';

export interface ComparisonSources {
  config: StackConfig;
  state: Pick<StackState, 'ofNode'>;
  /** The text of a schematic of the state, by its id. */
  schematicText?: (id: unknown) => string | undefined;
  /** The values that the stack file has as secrets. */
  encrypted: string[];
}

/** What a node gets. Each includes those before it. */
export type Renewal = 'configuration' | 'image' | 'vm';

/** What was read of a node's machine. Without `configuration`, that of the last update counts. */
export interface MachineReading {
  options?: VmOptions | undefined;
  configuration?: string | undefined;
  /** The configuration for its next boot, if that is another one. */
  stored?: string | undefined;
  image?: LiveImage | undefined;
}

export interface MachineComparison extends Record<Renewal, OptionDifference[]> {
  /** Absent if its configuration stays. */
  nodeEdit?: NodeEdit;
}

/**
 * Compares the live machine of a node with the next one. The state shows which differences come from the stack file. Pure.
 * @param next its next machine configuration. Undefined if it has never got one.
 */
export function compareMachine(
  sources: ComparisonSources,
  node: NodePlan,
  { gets, next }: { gets: Renewal; next: string | undefined },
  live: MachineReading,
): MachineComparison {
  const { config, state } = sources;
  const applied = appliedVm(state, node.name);
  const options = gets === 'vm' && applied ? live.options : undefined;
  const macs = options ? macsOf(options) : node.nics.map(({ mac }) => mac.toLowerCase());
  const talos = compareTalos(sources, node, next, live, macs);
  const vm = options ? compareVm(config, node, options, applied) : [];
  return { vm, ...talos };
}

/** A VM attaches a data disk by its path, so the options of the VM do not show a new size. */
export function resizedDataDisks(
  state: ComparisonSources['state'],
  node: NodePlan,
): Record<'setting' | 'live' | 'next', string>[] {
  const sizes = state.ofNode(node.name).filter(({ type }) => type === DATA_DISK_SIZE_TYPE);
  return node.dataDisks.flatMap(({ slot, size }) => {
    const was = sizes.find(({ inputs }) => (inputs['slot'] ?? 1) === slot)?.inputs['size'] ?? size;
    return was === size ? [] : { setting: `${keyOf({ slot })}.size`, live: JSON.stringify(was), next: String(size) };
  });
}

/** The machine configuration that the node last got. Until an update sends one, that is the one which `adopt` has found. */
export function appliedConfiguration(state: ComparisonSources['state'], node: string): string | undefined {
  const entry = state.ofNode(node).find(({ type }) => type === CONFIGURATION_TYPE) as StateEntry | undefined;
  const found = plain(entry?.outputs?.[FOUND_CONFIGURATION]);
  if (typeof found === 'string') return found;
  const text = inputsOf(state, node, CONFIGURATION_TYPE)?.['machineConfigurationInput'];
  return typeof text === 'string' && /^machine:/m.test(text) ? text : undefined;
}

function compareTalos(
  { config, state, encrypted, schematicText }: ComparisonSources,
  node: NodePlan,
  next: string | undefined,
  { image, ...live }: MachineReading,
  macs: string[],
): Omit<MachineComparison, 'vm'> {
  const applied = appliedConfiguration(state, node.name);
  if (applied === undefined || next === undefined) return { configuration: [], image: [] };
  const { configuration = applied, stored = configuration } = live;
  const read = (text: string) => byHardwareAddress(documentsOf(text), macs);
  const changes = changesWithStaged([read(configuration), read(stored)], read(next), read(applied));
  const schematic = valueAt(inputsOf(state, node.name, NODE_READY_TYPE), ['release', 'schematic']);
  const wasDescribed = image?.schematic === schematic || hasContentsOf(image, schematicText?.(schematic));
  return {
    configuration: [
      ...changes.map((change) => differenceOf(node.name, change, encrypted)),
      ...rewrittenForm(configuration, next),
    ],
    image: image ? compareImage(config, node, image, wasDescribed) : [],
    ...(changes.length > 0 && { nodeEdit: nodeEditOf(changes) }),
  };
}
