import type { Stack } from '@pulumi/pulumi/automation';
import { mapping, withValueAt, type Mapping } from '../../config/reading/values';
import { nodeOfResource } from '../run/urn';
import type { StateEntry } from '../engine/state/deployment';
import { asDescribed, type CreatedVm, withHeldVolume } from '../engine/vms/describedVm';
import { DATA_DISK_TYPE, VM_TYPE } from '../engine/state/state';
import type { StateEditOptions } from '../engine/state/stateChange';
import { changeEntries } from '../engine/repairs/repairs';

/* The edits of the state with which `migrateAdoptedVms` makes ordinary VMs of those that a release up to 0.8 has adopted. */

/** Records the volume of each data disk that prox-ops has made for an earlier state. @param own the entries of the adopted nodes. */
export async function recordHeldVolumes(stack: Stack, own: StateEntry[], options: StateEditOptions): Promise<void> {
  const vms = own.filter(({ type }) => type === VM_TYPE);
  if (own.some((entry) => withHeldVolume(entry, vms) !== entry))
    await changeEntries(stack, options, (resources) => resources.map((entry) => withHeldVolume(entry, vms)));
}

/** Records these properties of each VM as the program would create it. @returns the replaced entries, for `restoreEntries`. */
export async function recordDescribedVms(
  stack: Stack,
  created: ReadonlyMap<string, CreatedVm>,
  propertiesOf: (node: string) => string[],
  options: StateEditOptions,
): Promise<Map<string, StateEntry>> {
  const previous = new Map<string, StateEntry>();
  await changeEntries(stack, options, (resources) =>
    resources.map((entry) => {
      const name = nodeOfResource(entry.urn, entry.parent) ?? '';
      const vm = created.get(name);
      const next = vm ? migrated(entry, vm, propertiesOf(name)) : entry;
      if (next !== entry) previous.set(entry.urn, entry);
      return next;
    }),
  );
  return previous;
}

/** Reverts `recordDescribedVms`. */
export function restoreEntries(
  stack: Stack,
  previous: ReadonlyMap<string, StateEntry>,
  options: StateEditOptions,
): Promise<void> {
  return changeEntries(stack, options, (resources) => resources.map((entry) => previous.get(entry.urn) ?? entry));
}

function migrated(entry: StateEntry, vm: CreatedVm, properties: string[]): StateEntry {
  if (entry.type === VM_TYPE) return asDescribed(entry, vm, properties);
  if (entry.type !== DATA_DISK_TYPE) return entry;
  const described = (side: unknown): Mapping =>
    mapping(withValueAt(side, ['order', 'description'], vm.inputs['description']));
  return { ...entry, inputs: described(entry.inputs), outputs: described(entry.outputs) };
}
