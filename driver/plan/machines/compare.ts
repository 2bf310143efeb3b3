import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { TalosError, type TalosCli } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { NodeEdit } from '@prox-ops/operations/preflight/placement';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { liveOptions, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { isHeld, isUndescribed } from '../../../config/migrations/adopted';
import type { NodePlan } from '../../../config/plan';
import { valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { CONFIGURATION_TYPE, DATA_DISK_SIZE_TYPE, NODE_READY_TYPE, type StackState } from '../../engine/state';
import { differenceOf } from './configuration';
import { byHardwareAddress } from './documents';
import { compareImage, readImage } from './image';
import { hasContentsOf } from './imageContents';
import { nodeEditOf } from './nodeEdits';
import { changesWithStaged } from './settings';
import { compareVm } from './vm';
import { withRetry } from '@prox-ops/operations/node/unlessDown';
import { appliedVm, inputsOf } from '../../engine/appliedVm';
import { looksLikeOurs } from '@prox-ops/operations/deletion/identity';

export interface ComparisonSources {
  config: StackConfig;
  state: Pick<StackState, 'ofNode'>;
  /** The text of a schematic of the state, by its id. */
  schematicText?: (id: unknown) => string | undefined;
  proxmox: Pick<ProxmoxClient, 'vm'>;
  talos: Pick<TalosCli, 'machineConfiguration' | 'specs'>;
  nextConfiguration: (node: NodePlan) => Promise<string>;
  /** The values that the stack file has as secrets. */
  encrypted: string[];
}

/** What a node gets. Each includes those before it. */
export type Renewal = 'configuration' | 'image' | 'vm';

export interface MachineComparison extends Record<Renewal, OptionDifference[]> {
  /** Why the machine was not read. Its configuration is then that of the last update. */
  unread?: string;
  /** Why its VM was not read. */
  unreadVm?: string;
  /** Absent if its configuration stays. */
  nodeEdit?: NodeEdit;
}

/**
 * Compares the live machine of a node with the next one. The state shows which differences come from the stack file.
 * @param answers false for a machine that is known to be down.
 */
export async function compareMachine(
  sources: ComparisonSources,
  node: NodePlan,
  gets: Renewal,
  answers = true,
): Promise<MachineComparison> {
  const { config, state } = sources;
  const applied = appliedVm(state, node.name);
  let unreadVm: string | undefined;
  const noteWhy = onError([ProxmoxError], ({ message }): undefined => {
    unreadVm = message;
  });
  const options = gets === 'vm' && applied ? await readVm(sources, applied).catch(noteWhy) : undefined;
  const macs = options ? macsOf(options) : node.nics.map(({ mac }) => mac.toLowerCase());
  const { configuration, image, unread, nodeEdit } = await compareTalos(sources, node, gets, macs, answers);
  const vm = options ? compareVm(config, node, options, applied) : [];
  const corrected = (differences: OptionDifference[]): OptionDifference[] =>
    differences.map((one) => (isUndescribed(config, node.name, one.setting) ? { ...one, isIntended: false } : one));
  // Only the next VM of such a node gets another configuration.
  const keepsConfiguration = gets !== 'vm' && isHeld(config, node.name);
  return {
    vm: corrected(vm),
    configuration: keepsConfiguration ? [] : corrected(configuration),
    image: corrected(image),
    ...(nodeEdit && !keepsConfiguration && { nodeEdit }),
    ...(unreadVm && { unreadVm }),
    ...(unread && { unread }),
  };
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

/** The machine configuration of the last update. */
export function appliedConfiguration(state: ComparisonSources['state'], node: string): string | undefined {
  const text = inputsOf(state, node, CONFIGURATION_TYPE)?.['machineConfigurationInput'];
  return typeof text === 'string' && /^machine:/m.test(text) ? text : undefined;
}

/** By the number of the NIC, in lower case. */
export function macsOf(options: VmOptions): string[] {
  const macs: string[] = [];
  for (const [option, { macaddr }] of Object.entries(options))
    if (macaddr !== undefined) macs[Number(option.slice('net'.length))] = macaddr.toLowerCase();
  return macs;
}

/** Undefined for a VM that is missing or is another one: these have their own findings. */
async function readVm(
  { proxmox }: ComparisonSources,
  { vmId, name }: Record<string, unknown>,
): Promise<VmOptions | undefined> {
  const vm = await proxmox.vm(Number(vmId));
  if (!vm?.config || !looksLikeOurs({ kind: 'node', vmId: vm.vmid, name: String(name) }, vm.config)) return undefined;
  return liveOptions(vm.config, vm.vmid);
}

async function compareTalos(
  { config, state, talos, nextConfiguration, encrypted, schematicText }: ComparisonSources,
  node: NodePlan,
  gets: Renewal,
  macs: string[],
  answers: boolean,
): Promise<Omit<MachineComparison, 'vm'>> {
  const applied = appliedConfiguration(state, node.name);
  if (applied === undefined) return { configuration: [], image: [] };
  const address = String(inputsOf(state, node.name, CONFIGURATION_TYPE)?.['node']);
  let unread = answers ? undefined : 'a node that is not Ready';
  const noteWhy = onError([TalosError, UnexpectedOutput], ({ message }): undefined => {
    unread = message;
  });
  const [next, live = applied, stored = live, image] = await Promise.all([
    nextConfiguration(node),
    answers ? withRetry(() => talos.machineConfiguration(address)).catch(noteWhy) : undefined,
    answers ? withRetry(() => talos.machineConfiguration(address, 'stored')).catch(noteWhy) : undefined,
    answers && gets !== 'configuration' ? withRetry(() => readImage(talos, address)).catch(noteWhy) : undefined,
  ]);
  const read = (text: string) => byHardwareAddress(documentsOf(text), macs);
  const changes = changesWithStaged([read(live), read(stored)], read(next), read(applied));
  const schematic = valueAt(inputsOf(state, node.name, NODE_READY_TYPE), ['release', 'schematic']);
  const wasDescribed = image?.schematic === schematic || hasContentsOf(image, schematicText?.(schematic));
  return {
    configuration: changes.map((change) => differenceOf(node.name, change, encrypted)),
    image: image ? compareImage(config, node, image, wasDescribed) : [],
    ...(changes.length > 0 && { nodeEdit: nodeEditOf(changes) }),
    ...(unread && { unread }),
  };
}
