import { keyOf, serialOf } from '@prox-ops/operations/clients/diskSlots';
import { type DataDiskOrder, holderId, volumeOwnerId } from '@prox-ops/operations/dataDisk/holder';
import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { isMapping, listOf, mapping, type Mapping } from '../../../config/reading/values';
import { withApplied } from './appliedVm';
import { editedOutputs, type StateEntry } from '../state/deployment';
import { DATA_DISK_TYPE } from '../state/state';

/** An update sets these on a running VM, so the state has them as they are. */
export const SET_BY_UPDATE = ['tags', 'startup'];

/** What the preview of a VM's creation shows. */
export type CreatedVm = Record<'inputs' | 'outputs', Mapping>;

/**
 * The entry of an imported VM, as if the program had created it. From then on it is like any other: an edit of the stack file is
 * a difference to the state, and what the stack file cannot describe is a manual change of the VM.
 * @param properties default: all.
 */
export function asDescribed(entry: StateEntry, created: CreatedVm, properties?: string[]): StateEntry {
  const isDescribed = (key: string): boolean =>
    !key.startsWith('__') && !SET_BY_UPDATE.includes(key) && (properties?.includes(key) ?? true);
  const described = (side: keyof CreatedVm, complete: (wanted: unknown, found: unknown) => unknown): Mapping => {
    const kept = Object.entries(entry[side] ?? {}).filter(([key]) => !isDescribed(key));
    const wanted = Object.entries(created[side]).filter(([key]) => isDescribed(key));
    const completed = wanted.map(([key, value]): [string, unknown] => [key, complete(value, entry.outputs?.[key])]);
    return Object.fromEntries([...kept, ...completed].filter(([, value]) => value !== undefined));
  };
  // Without this list, the provider would take old inputs for its defaults.
  const inputs = { __defaults: [], ...described('inputs', (wanted) => wanted) };
  return { ...withApplied(entry, inputs), outputs: editedOutputs(described('outputs', asRead)) };
}

/**
 * The entry of a data disk with its volume, if prox-ops has made that disk for an earlier state. Without it, the program would
 * describe the disk without its serial number, and the next edit of a disk would remove that.
 */
export function withHeldVolume(entry: StateEntry, vms: StateEntry[]): StateEntry {
  const { order, volume: known } = entry.outputs ?? {};
  if (entry.type !== DATA_DISK_TYPE || known !== '') return entry;
  const { vmId, slot = 1 } = order as DataDiskOrder;
  const disks = listOf(vms.find(({ outputs }) => outputs?.['vmId'] === vmId)?.outputs?.['disks']).map(mapping);
  const disk = disks.find((one) => one['interface'] === keyOf({ slot }));
  const volume = `${String(disk?.['datastoreId'])}:${String(disk?.['pathInDatastore'])}`;
  const owner = volumeOwnerId(volume) ?? vmId;
  const isHeld = owner !== vmId && (owner === holderId(vmId, slot) || disk?.['serial'] === serialOf(slot));
  return isHeld ? { ...entry, outputs: { ...entry.outputs, volume } } : entry;
}

/**
 * What the provider would read after the creation. A preview does not know what Proxmox chooses, like the path of a disk. And it
 * has null for an argument of a block that is not set, which the next diff would take for a change.
 */
function asRead(planned: unknown, found: unknown): unknown {
  if (planned === UNKNOWN) return found;
  if (Array.isArray(planned)) return planned.map((one, index) => asRead(one, counterpart(one, index, listOf(found))));
  if (!isMapping(planned)) return planned;
  const entries = Object.entries(planned).map(([key, inner]) => {
    const own = mapping(found)[key];
    return [key, asRead(inner, own) ?? unset(key, own)];
  });
  return Object.fromEntries(entries);
}

/** The arguments in blocks that are no text and have no default. An import has none of them if the VM lacks their block. */
const UNSET: Mapping = {
  ...{ dns: null, ipv4: null, ipv6: null, speed: null, userAccount: null, waitForIp: null },
  ...{ disconnected: false, upgrade: false, usb3: false, xvga: false, units: 0 },
};

function unset(key: string, found: unknown): unknown {
  if (key in UNSET) return UNSET[key];
  if (typeof found === 'boolean') return false;
  return typeof found === 'number' ? 0 : Array.isArray(found) ? [] : '';
}

/** The provider reads disks in the order of their slots, and the program has the system disk first. */
function counterpart(planned: unknown, index: number, found: unknown[]): unknown {
  const slot = mapping(planned)['interface'];
  return found.find((one) => slot !== undefined && mapping(one)['interface'] === slot) ?? found[index];
}
