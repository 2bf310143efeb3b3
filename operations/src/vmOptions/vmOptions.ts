import { mapValues } from 'es-toolkit/object/mapValues';
import { DEFAULT_AIO } from '../clients/diskSlots.js';
import { optionParts, sizeInGib, tagsIn } from '../clients/proxmox/options.js';
import { isCsiVolume } from '../dataDisk/holder.js';
import { mapping, type Mapping } from '../runtime/values.js';
import {
  type Argument,
  isDevice,
  optionFamily,
  OPTION_KINDS,
  SPEED_LIMITS,
  SYSTEM_DISK,
  WHOLE_VALUE,
} from './optionTable.js';
import { isOwnershipTag } from '../clients/proxmox/ownershipTag.js';
import { GIB } from '../runtime/sizes.js';

/*
 * A VM in Proxmox and the provider's arguments are translated into one form, so that they can be compared:
 *
 *   liveOptions     net0: virtio,bridge=vmbr0,tag=62,firewall=0         ->  { net0: { bridge: 'vmbr0', tag: '62' } }
 *   plannedOptions  networkDevices: [{ bridge: 'vmbr0', vlanId: 62 }]   ->  the same
 */

/** The parts of one option, by their names in Proxmox. */
export type Parts = Record<string, string>;
/** The options of a VM, in one spelling, and without parts that have their usual value. */
export type VmOptions = Record<string, Parts>;

/** Records of Proxmox, and detached disks like `unused0`, which `refuseDetachedDisks` guards. */
const NO_SETTING = /^(digest|meta|vmgenid|lock|template|boot|bootdisk|ciupgrade|citype|unused\d+)$/;
/** Defaults that other tools write out. */
const WRITTEN_DEFAULT = /^(kvm=1|reboot=1|arch=x86_64|shares=1000|hotplug=(1|network,disk,usb|disk,network,usb))$/;
/** Our line in the notes of a VM: `Talos v1.13.9, schematic 376567988ad3, Kubernetes v1.36.3`. */
export const OWN_DESCRIPTION = /^Talos v\S+, (schematic \w+|installer [^\s,]+)(, [\w .+-]+)*$/m;
/** A drive that is no disk: `local:iso/talos.iso,media=cdrom`, `none`, or `local-lvm:vm-101-cloudinit`. */
const NO_DISK = /cloudinit|media=cdrom|^none/;
/** Those of them in which no person has inserted a medium. */
const NO_MEDIUM = /cloudinit|^(file=)?none/;
/** `virtio=BC:24:11:00:00:01` is short for `virtio,macaddr=BC:24:11:00:00:01`. This matches `virtio=`. */
export const MODEL_BEFORE_MAC = /^(?!macaddr)(\w+)=(?=(\w\w:){5})/;
/** A single value may have a name: `machine: type=q35`, `memory: current=4096`. */
const NAME_OF_SINGLE_VALUE = /^(type|current)=/;

/** From a VM's configuration in Proxmox. */
export function liveOptions(config: Mapping, vmId: number): VmOptions {
  const options: VmOptions = {};
  for (const [option, value] of Object.entries(config)) {
    const text = String(value).trim();
    if (NO_SETTING.test(option) || WRITTEN_DEFAULT.test(`${option}=${text}`)) continue;
    const isDrive = optionFamily(option) === 'diskN';
    if (isDrive && NO_DISK.test(text)) {
      const [medium = ''] = text.split(',');
      if (!NO_MEDIUM.test(text)) options['cdrom'] = { [WHOLE_VALUE]: medium };
      continue;
    }
    // Proxmox's CSI driver attaches and detaches these as pods move.
    if (isDrive && isCsiVolume(text, vmId)) continue;
    options[option] = normalized(option, parseOption(option, text));
  }
  const order = optionParts(config['boot'])['order']?.split(';') ?? [];
  // A new VM boots only from its system disk, so only an order with further devices is a setting.
  if (order.filter((slot) => slot in options).length > 1) options['boot'] = { [WHOLE_VALUE]: order.join(';') };
  return withSystemDisk(options, order);
}

function parseOption(option: string, text: string): Parts {
  const kind = optionFamily(option);
  const row = OPTION_KINDS[kind];
  if (option === 'tags') return tagParts(tagsIn(text));
  if (option === 'description') return { [WHOLE_VALUE]: text.replace(OWN_DESCRIPTION, '').trim() };
  if (kind === 'ipconfigN') return optionParts(text);
  if (!row || WHOLE_VALUE in row.parts) return { [WHOLE_VALUE]: text.replace(NAME_OF_SINGLE_VALUE, '') };
  const { '': unnamed, base64, ...named } = optionParts(text.replace(MODEL_BEFORE_MAC, '$1,macaddr='));
  if (unnamed !== undefined) named[row.first ?? WHOLE_VALUE] = unnamed;
  const parts = base64 === '1' ? decodedSmbios(named) : named;
  return row.first === 'file' ? volumeParts(kind, parts) : parts;
}

/** With `base64=1`, Proxmox has encoded each part of `smbios1` except the UUID. */
function decodedSmbios(parts: Parts): Parts {
  const decoded = (value: string): string => Buffer.from(value, 'base64').toString();
  return mapValues(parts, (value, name) => (name === 'uuid' ? value : decoded(value)));
}

/** The name of a volume is no setting. Of `local-lvm:vm-101-disk-0,size=20G`, only the storage and the size count. */
function volumeParts(kind: string, { file = '', size, ...rest }: Parts): Parts {
  // The storage chooses the format, and Proxmox the certificates of an EFI disk.
  delete rest['format'];
  delete rest['ms-cert'];
  // An EFI disk or the state of a TPM.
  if (kind !== 'diskN') return rest;
  // A disk of the host, like `/dev/sdb`.
  if (file.startsWith('/')) return { ...rest, file };
  const [storage = ''] = file.split(':');
  const gib = sizeInGib(size) ?? Number(size) / GIB;
  return { storage, size: String(Math.ceil(gib)), ...rest };
}

type Block = Record<string, Argument | undefined>;

interface CloudInit {
  ipConfigs?: Record<string, Parts | undefined>[];
  dns?: { servers?: string[] } | null;
}

/** `plannedOptions` runs several times for each node, so the table is turned into lists only once. */
const ROWS = Object.entries(OPTION_KINDS).map(([kind, row]) => ({ ...row, kind, parts: Object.entries(row.parts) }));

/** From the arguments of the provider's VM. */
export function plannedOptions(args: object): VmOptions {
  const all = args as Mapping;
  const options: VmOptions = { tags: tagParts((all['tags'] ?? []) as string[]) };
  for (const { kind, block, slot, parts } of ROWS) {
    const found = block === undefined ? all : (all[block] ?? []);
    const blocks = (Array.isArray(found) ? found : [found]) as (Block | null)[];
    for (const [index, given] of blocks.entries()) {
      // The provider's outputs have null for an empty slot.
      if (given === null) continue;
      const namedSlot = slot === undefined ? undefined : given[slot];
      const option = String(namedSlot ?? kind.replace(/N$/, String(index)));
      // The provider adds such a block to the inputs of a VM that lacks the device.
      if (isDevice(option) && given['enabled'] === false) continue;
      const values = given['speed'] ? ({ ...given, ...speedLimitsIn(given) } as Block) : given;
      const texts: Parts = {};
      for (const [part, { argument, sent = '' }] of parts)
        if (argument !== slot) texts[part] = textOf(values[argument] ?? sent);
      options[option] = normalized(option, texts);
    }
  }
  return withSystemDisk({ ...options, ...cloudInitOptions(all['initialization'] ?? {}) });
}

/** The limits that a disk of the provider has, by their names in Proxmox. The provider writes 0 for the others. */
export function speedLimitsIn(disk: object): Mapping {
  const speed = mapping(mapping(disk)['speed']);
  const limits = Object.entries(SPEED_LIMITS).filter(([, argument]) => Number(speed[argument]) > 0);
  return Object.fromEntries(limits.map(([part, argument]) => [part, speed[argument]]));
}

function cloudInitOptions({ ipConfigs = [], dns }: CloudInit): VmOptions {
  const options: VmOptions = {};
  if (dns?.servers?.length) options['nameserver'] = normalized('nameserver', { [WHOLE_VALUE]: dns.servers.join(' ') });
  for (const [index, { ipv4, ipv6 }] of ipConfigs.entries()) {
    const parts = { ip: ipv4?.['address'], gw: ipv4?.['gateway'], ip6: ipv6?.['address'], gw6: ipv6?.['gateway'] };
    options[`ipconfig${index}`] = normalized('ipconfig0', parts);
  }
  return options;
}

/** The text with which Proxmox attaches a volume as this disk of a VM with these arguments. */
export function plannedDrive(args: object | undefined, option: string, volume: string): string {
  const parts = Object.entries({ aio: DEFAULT_AIO, ...plannedOptions(args ?? {})[option] });
  const options = parts.filter(([part]) => !['storage', 'size', 'interface'].includes(part));
  return [volume, ...options.map(([part, value]) => `${part}=${value}`)].join(',');
}

/** Each tag is a part, so that it is compared alone. The ownership tag is no setting. */
function tagParts(tags: string[]): Parts {
  const settings = tags.filter((tag) => !isOwnershipTag(tag));
  return Object.fromEntries(settings.map((tag) => [tag.toLowerCase(), 'set']));
}

/** Renames the boot disk to `system`, so that it is the same disk in a VM that has it on `virtio0` and in one with `scsi0`. */
function withSystemDisk(options: VmOptions, bootOrder: string[] = []): VmOptions {
  const slots = [...bootOrder, 'scsi0', 'virtio0', 'sata0', 'ide0'];
  const slot = slots.find((one) => one in options && optionFamily(one) === 'diskN');
  if (slot === undefined) return options;
  options[SYSTEM_DISK] = { ...options[slot], interface: slot };
  delete options[slot];
  return options;
}

/** An argument as Proxmox writes it: `true` is `1`, and a list has semicolons. */
function textOf(value: Argument): string {
  return Array.isArray(value) ? value.join(';') : String(typeof value === 'boolean' ? Number(value) : value);
}

/** What Proxmox assumes without the part; undefined if that is nothing. */
export function usualValue(option: string, part: string): string | undefined {
  const usual = OPTION_KINDS[optionFamily(option)]?.parts[part]?.usual ?? '';
  return usual === 0 || usual === -1 ? undefined : textOf(usual) || undefined;
}

/** Gives each part its one spelling, and drops those that have their usual value. */
function normalized(option: string, parts: Partial<Parts>): Parts {
  const known = OPTION_KINDS[optionFamily(option)]?.parts;
  const unusual: Parts = {};
  for (const [part, text = ''] of Object.entries(parts)) {
    if (text === '') continue;
    const usual = known?.[part]?.usual ?? '';
    const value = spelled(part, text, usual);
    // With an MTU of 1, as without one, a NIC has that of its bridge.
    if (value !== textOf(usual) && !(part === 'mtu' && value === '1')) unusual[part] = value;
  }
  return unusual;
}

/** `on` becomes `1`, `1.50` becomes `1.5`, and the VLANs `12;10-11` become `10;11;12`. */
function spelled(part: string, text: string, usual: Argument): string {
  if (typeof usual === 'boolean') return textOf(/^(1|on|yes|true)$/i.test(text));
  if (typeof usual === 'number') return String(Number(text));
  if (part === 'trunks') {
    const vlans = text.split(';').flatMap(numbersIn);
    return vlans.sort((a, b) => a - b).join(';');
  }
  if (part === 'macaddr') return text.toUpperCase();
  return part === 'uuid' ? text.toLowerCase() : text;
}

function numbersIn(range: string): number[] {
  const [first = 0, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** The provider's arguments for these parts of an option. Those that it has no argument for are left out. */
export function argumentsFor(option: string, parts: Parts): Record<string, Argument> {
  const known = Object.entries(OPTION_KINDS[optionFamily(option)]?.parts ?? {});
  const entries = known.flatMap(([part, { argument, usual }]): [string, Argument][] => {
    const text = parts[part];
    return text === undefined ? [] : [[argument, typedLike(usual, text)]];
  });
  return Object.fromEntries(entries);
}

function typedLike(usual: Argument, text: string): Argument {
  if (typeof usual === 'boolean') return text === '1';
  if (typeof usual === 'number') return Number(text);
  return Array.isArray(usual) ? text.split(';') : text;
}

/** Whether cloud-init gives the first NIC this address. */
export function hasAddress({ ipconfig0 = {} }: VmOptions, address: string): boolean {
  return [ipconfig0['ip'], ipconfig0['ip6']].some((cidr) => cidr?.startsWith(`${address}/`));
}
