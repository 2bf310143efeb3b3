import { DEFAULT_AIO } from '../clients/diskSlots.js';
import { optionParts, sizeInGib, tagsIn } from '../clients/proxmox/options.js';
import { isCsiVolume } from '../dataDisk/holder.js';
import type { Mapping } from '../runtime/values.js';
import { type Argument, isDevice, kindOf, OPTION_KINDS, SYSTEM_DISK } from './optionTable.js';
import { isMark } from '../clients/proxmox/mark.js';

export type Parts = Record<string, string>;
/** The options of a VM, in one spelling, and without parts that have their usual value. */
export type VmOptions = Record<string, Parts>;

/** Records of Proxmox, and detached disks, which `refuseDetachedDisks` guards. */
const NO_SETTING = /^(digest|meta|vmgenid|lock|template|boot|bootdisk|ciupgrade|citype|unused\d+)$/;
/** Defaults that tools write out. */
const USUAL = /^(kvm=1|reboot=1|arch=x86_64|shares=1000|hotplug=(1|network,disk,usb|disk,network,usb))$/;
export const OWN_DESCRIPTION = /^Talos v\S+, (schematic \w+|installer [^\s,]+)(, [\w .+-]+)*$/m;

/** From a VM's configuration. */
export function liveOptions(config: Mapping, vmId: number): VmOptions {
  const options: VmOptions = {};
  for (const [option, value] of Object.entries(config)) {
    const text = String(value).trim();
    const isDrive = kindOf(option) === 'diskN';
    if (NO_SETTING.test(option) || USUAL.test(`${option}=${text}`)) continue;
    if (isDrive && /cloudinit|media=cdrom|^none/.test(text)) {
      if (!/cloudinit|^(file=)?none/.test(text)) options['cdrom'] = { '': text.replace(/,.*/, '') };
    } else if (!isDrive || !isCsiVolume(text, vmId)) options[option] = normal(option, partsOf(option, text));
  }
  const order = optionParts(config['boot'])['order']?.split(';') ?? [];
  // A new VM boots only from its system disk.
  if (order.filter((slot) => slot in options).length > 1) options['boot'] = { '': order.join(';') };
  return withSystemDisk(options, order);
}

function partsOf(option: string, text: string): Parts {
  const kind = kindOf(option);
  const known = OPTION_KINDS[kind];
  if (option === 'tags') return tagParts(tagsIn(text));
  if (option === 'description') return { '': text.replace(OWN_DESCRIPTION, '').trim() };
  if (kind === 'ipconfigN') return optionParts(text);
  if (!known || '' in known.parts) return { '': text.replace(/^(type|current)=/, '') };
  const { '': first, base64, ...parts } = optionParts(text.replace(/^(?!macaddr)(\w+)=(?=(\w\w:){5})/, '$1,macaddr='));
  if (first !== undefined) parts[known.first ?? ''] = first;
  if (base64 === '1')
    for (const [name, value] of Object.entries(parts))
      if (name !== 'uuid') parts[name] = Buffer.from(value, 'base64').toString();
  if (known.first !== 'file') return parts;
  const { file = '', size, ...rest } = parts;
  // The storage chooses the format, and Proxmox the certificates of an EFI disk.
  delete rest['format'];
  delete rest['ms-cert'];
  if (kind !== 'diskN') return rest;
  if (file.startsWith('/')) return { ...rest, file };
  return {
    storage: file.replace(/:.*/, ''),
    size: String(Math.ceil(sizeInGib(size) ?? Number(size) / 2 ** 30)),
    ...rest,
  };
}

const KINDS = Object.entries(OPTION_KINDS).map(([kind, { block, parts }]) => ({
  kind,
  block,
  parts: Object.entries(parts),
}));

/** From the arguments of the provider's VM. */
export function plannedOptions(args: object): VmOptions {
  const all = args as Mapping;
  const options: VmOptions = { tags: tagParts((all['tags'] ?? []) as string[]) };
  for (const { kind, block, parts } of KINDS) {
    const found = block === undefined ? all : (all[block] ?? []);
    const blocks = (Array.isArray(found) ? found : [found]) as (Record<string, Argument | undefined> | null)[];
    for (const [index, given] of blocks.entries()) {
      // The provider's outputs have null for an empty slot.
      if (given === null) continue;
      const slot = kind === 'diskN' ? given['interface'] : /^(hostpci|numa)N/.test(kind) ? given['device'] : undefined;
      const option = String(slot ?? kind.replace(/N$/, String(index)));
      // The provider adds such a block to the inputs of a VM that lacks the device.
      if (isDevice(option) && given['enabled'] === false) continue;
      const texts: Parts = {};
      for (const [part, [name, , sent = '']] of parts)
        if (part !== 'interface') texts[part] = textOf(given[name] ?? sent);
      options[option] = normal(option, texts);
    }
  }
  const { ipConfigs = [] } = (all['initialization'] ?? {}) as { ipConfigs?: Record<string, Parts | undefined>[] };
  const { dns } = (all['initialization'] ?? {}) as { dns?: { servers?: string[] } | null };
  if (dns?.servers?.length) options['nameserver'] = normal('nameserver', { '': dns.servers.join(' ') });
  for (const [index, { ipv4, ipv6 }] of ipConfigs.entries()) {
    const parts = { ip: ipv4?.['address'], gw: ipv4?.['gateway'], ip6: ipv6?.['address'], gw6: ipv6?.['gateway'] };
    options[`ipconfig${index}`] = normal('ipconfig0', parts);
  }
  return withSystemDisk(options);
}

/** The text with which Proxmox attaches a volume as this disk of a VM with these arguments. */
export function plannedDrive(args: object | undefined, option: string, volume: string): string {
  const parts = Object.entries({ aio: DEFAULT_AIO, ...plannedOptions(args ?? {})[option] });
  const options = parts.filter(([part]) => !['storage', 'size', 'interface'].includes(part));
  return [volume, ...options.map(([part, value]) => `${part}=${value}`)].join(',');
}

/** The mark is no setting. */
function tagParts(tags: string[]): Parts {
  const settings = tags.filter((tag) => !isMark(tag));
  return Object.fromEntries(settings.map((tag) => [tag.toLowerCase(), 'set']));
}

/** Renames the system disk in these options. */
function withSystemDisk(options: VmOptions, bootOrder: string[] = []): VmOptions {
  const slots = [...bootOrder, 'scsi0', 'virtio0', 'sata0', 'ide0'];
  const slot = slots.find((one) => one in options && kindOf(one) === 'diskN');
  if (slot === undefined) return options;
  options[SYSTEM_DISK] = { ...options[slot], interface: slot };
  delete options[slot];
  return options;
}

function textOf(value: Argument): string {
  return Array.isArray(value) ? value.join(';') : String(typeof value === 'boolean' ? Number(value) : value);
}

/** What Proxmox assumes without the part; undefined if that is nothing. */
export function usualValue(option: string, part: string): string | undefined {
  const usual = OPTION_KINDS[kindOf(option)]?.parts[part]?.[1] ?? '';
  return usual === 0 || usual === -1 ? undefined : textOf(usual) || undefined;
}

function normal(option: string, parts: Partial<Parts>): Parts {
  const known = OPTION_KINDS[kindOf(option)]?.parts;
  const unusual: Parts = {};
  for (const [part, text = ''] of Object.entries(parts)) {
    if (text === '') continue;
    const usual = known?.[part]?.[1] ?? '';
    const value = spelled(part, text, usual);
    // With an MTU of 1, as without one, a NIC has that of its bridge.
    if (value !== textOf(usual) && !(part === 'mtu' && value === '1')) unusual[part] = value;
  }
  return unusual;
}

function spelled(part: string, text: string, usual: Argument): string {
  if (typeof usual === 'boolean') return textOf(/^(1|on|yes|true)$/i.test(text));
  if (typeof usual === 'number') return String(Number(text));
  if (part === 'trunks') {
    const vlans = text.split(';').flatMap(numbersIn);
    return vlans.sort((a, b) => a - b).join(';');
  }
  return part === 'macaddr' ? text.toUpperCase() : part === 'uuid' ? text.toLowerCase() : text;
}

function numbersIn(range: string): number[] {
  const [first = 0, last = first] = range.split('-').map(Number);
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** The provider's arguments for these parts of an option. Those that it has no argument for are left out. */
export function argumentsFor(option: string, parts: Parts): Record<string, Argument> {
  const known = Object.entries(OPTION_KINDS[kindOf(option)]?.parts ?? {});
  const entries = known.flatMap(([part, [argument, usual]]): [string, Argument][] => {
    const text = parts[part];
    if (text === undefined) return [];
    if (typeof usual === 'boolean') return [[argument, text === '1']];
    return [[argument, typeof usual === 'number' ? Number(text) : Array.isArray(usual) ? text.split(';') : text]];
  });
  return Object.fromEntries(entries);
}

/** Whether cloud-init gives the first NIC this address. */
export function hasAddress({ ipconfig0 = {} }: VmOptions, address: string): boolean {
  return [ipconfig0['ip'], ipconfig0['ip6']].some((cidr) => cidr?.startsWith(`${address}/`));
}
