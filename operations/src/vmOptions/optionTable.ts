import { mapValues } from 'es-toolkit/object/mapValues';

/*
 * Proxmox and the provider describe a VM in different words. Proxmox has options, which consist of parts:
 * `net0: virtio=BC:24:11:00:00:01,tag=62`. The provider has blocks of arguments: `networkDevices: [{ vlanId: 62 }]`.
 * This table translates between them.
 */

export type Argument = string | number | boolean | string[];

/** One part of an option, like `tag` of `net0`. */
interface Part<Name extends string = string> {
  /** The provider's name for it. */
  argument: Name;
  /** The value that Proxmox assumes without the part. It also gives the type. */
  usual: Argument;
  /** What the provider sends without the argument, if that is another value. */
  sent?: Argument;
}

interface OptionKind {
  /** The provider's block, or list of blocks, that has the arguments. Absent: they are arguments of the VM itself. */
  block?: string;
  /** The part whose name Proxmox may leave out: `vga: std` means `vga: type=std`. */
  first?: string;
  /** The argument that names the slot, like `scsi1`. Absent: the position in the list is the slot's number. */
  slot?: string;
  parts: Record<string, Part>;
}

/** The name of the only part of an option that is a single value, like `cores: 4`. */
export const WHOLE_VALUE = '';

function part<Name extends string>(argument: Name, usual: Argument, sent?: Argument): Part<Name> {
  return { argument, usual, ...(sent !== undefined && { sent }) };
}

function singleValue<Name extends string>(argument: Name, usual: Argument, sent?: Argument): { '': Part<Name> } {
  return { [WHOLE_VALUE]: part(argument, usual, sent) };
}

/** Parts that Proxmox and the provider call by the same name, each with its usual value. */
function sameNames<Name extends string>(usual: Record<Name, Argument>): Record<Name, Part<Name>> {
  const parts = Object.entries<Argument>(usual).map(([name, value]) => [name, part(name, value)]);
  return Object.fromEntries(parts) as Record<Name, Part<Name>>;
}

/** The speed limits of a disk, with their names in its block `speed` of the provider. The stack file has those of Proxmox. */
export const SPEED_LIMITS = {
  iops_rd: 'iopsRead',
  iops_rd_max: 'iopsReadBurstable',
  iops_wr: 'iopsWrite',
  iops_wr_max: 'iopsWriteBurstable',
  mbps_rd: 'read',
  mbps_rd_max: 'readBurstable',
  mbps_wr: 'write',
  mbps_wr_max: 'writeBurstable',
} as const;

const ROWS = {
  acpi: { parts: singleValue('acpi', true) },
  affinity: { block: 'cpu', parts: singleValue('affinity', '') },
  balloon: { block: 'memory', parts: singleValue('floating', 0) },
  bios: { parts: singleValue('bios', 'seabios') },
  cores: { block: 'cpu', parts: singleValue('cores', 1) },
  cpulimit: { block: 'cpu', parts: singleValue('limit', 0) },
  cpuunits: { block: 'cpu', parts: singleValue('units', 0) },
  hugepages: { block: 'memory', parts: singleValue('hugepages', '') },
  keyboard: { parts: singleValue('keyboardLayout', 'en-us') },
  machine: { parts: singleValue('machine', 'pc') },
  memory: { block: 'memory', parts: singleValue('dedicated', 512) },
  name: { parts: singleValue('name', '') },
  numa: { block: 'cpu', parts: singleValue('numa', false) },
  onboot: { parts: singleValue('onBoot', false, true) },
  ostype: { block: 'operatingSystem', parts: singleValue('type', 'other') },
  protection: { parts: singleValue('protection', false) },
  scsihw: { parts: singleValue('scsiHardware', 'lsi', 'virtio-scsi-pci') },
  sockets: { block: 'cpu', parts: singleValue('sockets', 1) },
  tablet: { parts: singleValue('tabletDevice', true) },
  vcpus: { block: 'cpu', parts: singleValue('hotplugged', 0) },
  agent: {
    block: 'agent',
    first: 'enabled',
    parts: { ...sameNames({ enabled: false, type: 'virtio' }), fstrim_cloned_disks: part('trim', false) },
  },
  audio0: {
    block: 'audioDevice',
    parts: { device: part('device', '', 'intel-hda'), ...sameNames({ driver: 'spice' }) },
  },
  cpu: {
    block: 'cpu',
    first: 'cputype',
    parts: { cputype: part('type', 'kvm64', 'qemu64'), ...sameNames({ flags: [] }) },
  },
  efidisk0: {
    block: 'efiDisk',
    first: 'file',
    parts: { efitype: part('type', '2m'), 'pre-enrolled-keys': part('preEnrolledKeys', false) },
  },
  smbios1: {
    block: 'smbios',
    parts: sameNames({ uuid: '', family: '', manufacturer: '', product: '', serial: '', version: '' }),
  },
  startup: {
    block: 'startup',
    first: 'order',
    parts: { order: part('order', -1), up: part('upDelay', -1), down: part('downDelay', -1) },
  },
  tpmstate0: { block: 'tpmState', first: 'file', parts: { version: part('version', 'v1.2', 'v2.0') } },
  vga: { block: 'vga', first: 'type', parts: sameNames({ type: 'std', memory: 16, clipboard: '' }) },
  watchdog: {
    block: 'watchdog',
    first: 'model',
    parts: { ...sameNames({ model: 'i6300esb' }), action: part('action', 'reset', 'none') },
  },
  diskN: {
    block: 'disks',
    slot: 'interface',
    first: 'file',
    parts: {
      ...sameNames({ interface: '', size: 0, serial: '', aio: 'io_uring', cache: 'none', discard: 'ignore' }),
      ...sameNames({ backup: true, replicate: true, iothread: false, ssd: false }),
      ...sameNames(mapValues(SPEED_LIMITS, () => 0)),
      storage: part('datastoreId', ''),
    },
  },
  hostpciN: {
    block: 'hostpcis',
    slot: 'device',
    first: 'host',
    parts: { ...sameNames({ mapping: '', mdev: '', pcie: false, rombar: true }), 'x-vga': part('xvga', false) },
  },
  netN: {
    block: 'networkDevices',
    first: 'model',
    parts: {
      ...sameNames({ model: 'virtio', bridge: '', trunks: '', firewall: false, mtu: 0, queues: 0 }),
      link_down: part('disconnected', false),
      macaddr: part('macAddress', ''),
      rate: part('rateLimit', 0),
      tag: part('vlanId', 0),
    },
  },
  numaN: {
    block: 'numas',
    slot: 'device',
    parts: sameNames({ cpus: '', memory: 0, hostnodes: '', policy: 'preferred' }),
  },
  serialN: { block: 'serialDevices', parts: singleValue('device', '', 'socket') },
  usbN: { block: 'usbs', first: 'host', parts: sameNames({ mapping: '', usb3: false }) },
  virtiofsN: {
    block: 'virtiofs',
    first: 'dirid',
    parts: {
      ...sameNames({ cache: 'auto' }),
      dirid: part('mapping', ''),
      'direct-io': part('directIo', false),
      'expose-acl': part('exposeAcl', false),
      'expose-xattr': part('exposeXattr', false),
    },
  },
} as const satisfies Record<string, OptionKind>;

/**
 * The options of a VM by their kind. A name that ends in `N` covers each slot. This does not limit what is compared:
 * no new VM has an option or a part that is missing here, so it counts as lost.
 */
export const OPTION_KINDS: Record<string, OptionKind> = ROWS;

type ArgumentsOf<Row> = Row extends OptionKind
  ? `${Row extends { block: infer Block extends string } ? `${Block}.` : ''}${
      Row['parts'][keyof Row['parts']]['argument'] | (Row extends { slot: infer Slot extends string } ? Slot : never)}`
  : never;

/** Each argument of the provider that has a row, like `machine` or `networkDevices.vlanId`. */
export type ComparedArgument = ArgumentsOf<(typeof ROWS)[keyof typeof ROWS]>;

/** The name of the system disk, whichever slot it is in. */
export const SYSTEM_DISK = 'system';

/** `netN` for `net1`, and `diskN` for a drive on any bus. */
export function optionFamily(option: string): string {
  if (option === SYSTEM_DISK || /^(scsi|virtio|sata|ide)\d+$/.test(option)) return 'diskN';
  return Object.hasOwn(OPTION_KINDS, option) ? option : option.replace(/\d+$/, 'N');
}

/**
 * Whether the VM has something more with this option, even if all its parts have their usual values. That holds for the
 * watchdog, and for options with a slot, like `usb1` and `audio0`. `ipconfig0` only describes a NIC.
 */
export function isDevice(option: string): boolean {
  return /(N|0|^watchdog)$/.test(optionFamily(option)) && !option.startsWith('ipconfig');
}

/** The provider's property that has an option: `cpu` for `cores`. Undefined if it has none. */
export function propertyWith(option: string): string | undefined {
  if (option === 'tags') return option;
  if (option.startsWith('ipconfig')) return 'initialization';
  const kind = OPTION_KINDS[optionFamily(option)];
  return kind?.block ?? kind?.parts[WHOLE_VALUE]?.argument;
}
