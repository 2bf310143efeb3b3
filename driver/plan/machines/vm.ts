import { pick } from 'es-toolkit/object/pick';
import { busOf, keyOf, slotAt } from '@prox-ops/operations/clients/diskSlots';
import { optionFamily, OPTION_KINDS } from '@prox-ops/operations/vmOptions/optionTable';
import { type VmDifference, vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import { argumentsFor, plannedOptions, usualValue, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { type NodePlan, reservedTags } from '../../../config/plan';
import { mapping, withValueAt, type Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { vmArguments } from '../../../config/shapes/vm';
import { furtherOptions, nextVm } from '../../../config/machines/vmHardware';
import type { StackEdit } from '@prox-ops/operations/runtime/findings/finding';
import { scratchDisksOf } from '../../../config/nodes/scratchDisks';
import { actionFor, ACTIONS } from '../drift/actions';
import { oneLine } from './shown';

/** All options of a node's next VM. */
export function nextOptions(config: StackConfig, node: NodePlan): VmOptions {
  return { ...plannedOptions(nextVm(config, node)), ...furtherOptions(node) };
}

/** Proxmox refuses to delete such a VM. */
export function isProtected(live: VmOptions): boolean {
  return live['protection']?.[''] === '1';
}

/** How the next VM of a node differs from the live one. @param applied the inputs of the VM in the state. */
export function compareVm(config: StackConfig, node: NodePlan, live: VmOptions, applied?: object): VmDifference[] {
  // No state has `vm.options`. One that the VM lacks counts as an edit of the stack file, and another value as a manual change.
  const last = applied && { ...plannedOptions(applied), ...pick(furtherOptions(node), Object.keys(live)) };
  const differences = vmDifferences(live, nextOptions(config, node), last).filter(
    // Protection has its own finding, because no new VM can undo it. The notes reach every new VM.
    ({ setting }) => ACTIONS[actionFor(setting)].outcome !== 'no matter' && !/^(protection|description)$/.test(setting),
  );
  return differences.map((difference) => {
    const { setting, option, part = '', live: storage } = difference;
    // Policies and the deletion check read these tags, so no stack file can give them to a VM.
    if (option === 'tags' && storage !== undefined && reservedTags(config, node).includes(part))
      return { ...difference, vanishes: false };
    // The next VM gets a mapping in place of the device's address.
    if (part === 'mapping' && live[option]?.['host'] !== undefined) return { ...difference, isManualChange: false };
    const further = setting === 'system.storage' && storage ? editsForStorage(config, node, storage) : [];
    const how = [toKeep(node, difference, live) ?? [], further.map(({ key, value }) => `${key}: ${oneLine(value)}`)];
    return {
      ...difference,
      toKeep: how.flat().join(' and ') || undefined,
      edit: editOf(node, difference),
      ...(further.length > 0 && { furtherEdits: further }),
    };
  });
}

/** The host must list the node's new storage, and scratch disks would follow the system disk to it. */
function editsForStorage({ proxmox: { hosts } }: StackConfig, node: NodePlan, storage: string): StackEdit[] {
  const index = hosts.findIndex(({ name }) => name === node.host);
  const { storages = [] } = hosts[index] ?? {};
  const ofHost = { key: `proxmox.hosts.${index}.storages`, value: [...storages, storage] };
  const following = scratchDisksOf({ ...node, storage: '' }).filter((disk) => disk.storage === '');
  return [
    ...(storages.includes(storage) ? [] : [ofHost]),
    ...following.map(({ slot }) => ({
      key: `nodes.${node.name}.vm.disks.${keyOf({ slot })}.datastoreId`,
      value: node.storage,
    })),
  ];
}

function editOf({ name }: NodePlan, { setting, option, part, live }: VmDifference): VmDifference['edit'] {
  if (live === undefined) return undefined;
  if (option === 'tags') return { key: `nodes.${name}.tags`, value: [part], appends: true };
  const key = NODE_KEYS[setting];
  return key === undefined
    ? undefined
    : { key: `nodes.${name}.${key}`, value: /^\d+$/.test(live) ? Number(live) : live };
}

/** Settings that have their own key in a node. */
const NODE_KEYS: Record<string, string> = {
  bios: 'bios',
  cores: 'hardware.cores',
  memory: 'hardware.memory',
  sockets: 'hardware.sockets',
  'net0.bridge': 'bridge',
  'net0.macaddr': 'mac',
  'smbios1.uuid': 'uuid',
  'startup.down': 'startup.downDelay',
  'startup.order': 'startup.order',
  'startup.up': 'startup.upDelay',
  'system.size': 'hardware.disk',
  'system.storage': 'storage',
};

function toKeep(node: NodePlan, difference: VmDifference, options: VmOptions): string | undefined {
  const { setting, option, part, live } = difference;
  const own = `nodes.${node.name}`;
  const vm = argumentsToKeep(difference, options).reduce<unknown>((all, one) => withValueAt(all, ...one), undefined);
  if (vm !== undefined) return `add to ${own}.vm: ${oneLine(vm)}`;
  if (setting === 'onboot') return `set ${own}.onBoot: ${live === '1'}`;
  if (live === undefined) return undefined;
  if (setting in NODE_KEYS) return `set ${own}.${NODE_KEYS[setting]}: ${live}`;
  if (option === 'tags') return `add ${part} to ${own}.tags`;
  if (/^net\d+\.(tag|mtu)$|^net[1-9]\d*\.bridge$/.test(setting)) {
    const network = node.nics[Number(difference.nextOption.slice(3))]?.network;
    const section = option === 'net0' ? 'cluster' : network && `networks.${network}`;
    return section && `set ${section}.${part === 'tag' ? 'vlan' : part}: ${live}`;
  }
  return part === undefined ? toKeepDevice(node, option, options) : undefined;
}

function toKeepDevice({ name, host }: NodePlan, option: string, options: VmOptions): string | undefined {
  const own = `nodes.${name}`;
  const { mapping: mapped, macaddr, size, storage } = options[option] ?? {};
  const key = { usbN: 'usb', hostpciN: 'pci' }[optionFamily(option)];
  if (key !== undefined) {
    const add = mapped ? `add ${mapped}` : 'create a mapping in Proxmox (Datacenter, Resource Mappings), and add it';
    return `${add} to ${own}.${key}, and to ${key} of ${host} in proxmox.hosts`;
  }
  if (option === 'efidisk0') return `set ${own}.bios: ovmf`;
  if (macaddr !== undefined)
    return `describe the NIC in ${own}.networks or ${own}.trunk, with ${macaddr} in ${own}.macs`;
  if (size === undefined) return undefined;
  const slot = slotAt(option);
  if (slot !== undefined && busOf(slot) !== 'scsi')
    return `add { size: ${size}, storage: ${storage}, interface: ${option} } to the list ${own}.hardware.dataDisk`;
  const first = slot === undefined ? 'attach the disk as scsiN (N from 1) in Proxmox, then ' : '';
  return `${first}make { size: ${size}, storage: ${storage} } entry ${slot ?? 'N'} of ${own}.hardware.dataDisk`;
}

/** What to set below the key `vm` of a node, so that its next VM has the live value. Empty if `vm` cannot describe it. */
export function argumentsToKeep(difference: VmDifference, options: VmOptions): [path: string[], value: unknown][] {
  const { option, nextOption, part, live } = difference;
  const kind = optionFamily(option);
  const { block } = OPTION_KINDS[kind] ?? {};
  if (live === undefined) return [];
  let settings: [string[], unknown][];
  if (!(kind in OPTION_KINDS)) {
    settings = [[['options', option], /^[\d.]+$/.test(live) ? Number(live) : live]];
  } else if (block === 'numas' || block === 'virtiofs') {
    const slots = Object.keys(options).filter((one) => optionFamily(one) === kind);
    const list = slots.sort().map((device) => ({
      ...(block === 'numas' && { device }),
      ...argumentsFor(device, options[device] ?? {}),
    }));
    settings = [[[block], list]];
  } else {
    if (part === undefined && (kind.endsWith('N') || block === 'efiDisk')) return [];
    const at = [block ?? [], kind.endsWith('N') ? nextOption : []].flat();
    const values = part === undefined ? wholeDevice(option, options) : argumentsFor(option, { [part]: live });
    settings = Object.entries(values).map(([argument, value]) => [[...at, argument], value]);
  }
  return settings.filter((one) => vmArguments.safeParse(mapping(withValueAt({}, ...one))).success);
}

/** With the usual values, because the provider has other defaults than Proxmox. */
function wholeDevice(option: string, options: VmOptions): Mapping {
  const parts = Object.keys(OPTION_KINDS[option]?.parts ?? {});
  const usual = Object.fromEntries(parts.map((part) => [part, usualValue(option, part) ?? '']));
  return argumentsFor(option, { ...usual, ...options[option] });
}
