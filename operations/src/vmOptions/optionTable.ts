export type Argument = string | number | boolean | string[];

/**
 * The provider's argument for a part of an option, and the value that Proxmox assumes without it, which also gives the type.
 * The last one is what the provider sends without the argument, if that is another value.
 */
export type Part = [argument: string, usual: Argument, sent?: Argument];

export interface OptionKind {
  /** The provider's block, or list of blocks, that has the arguments. */
  block?: string;
  /** The part whose name may be left out. */
  first?: string;
  /** An option without parts has only `''`. */
  parts: Record<string, Part>;
}

const plain = (part: Part, block?: string): OptionKind => ({ ...(block && { block }), parts: { '': part } });
const same = (usual: Record<string, Argument>): Record<string, Part> =>
  Object.fromEntries(Object.entries(usual).map(([name, value]) => [name, [name, value]]));

/**
 * How the provider's arguments become options of a VM, by the option's name without its number. This does not limit what is
 * compared: no new VM has an option or a part that is missing here, so it counts as lost.
 */
export const OPTION_KINDS: Record<string, OptionKind> = {
  acpi: plain(['acpi', true]),
  affinity: plain(['affinity', ''], 'cpu'),
  balloon: plain(['floating', 0], 'memory'),
  bios: plain(['bios', 'seabios']),
  cores: plain(['cores', 1], 'cpu'),
  cpulimit: plain(['limit', 0], 'cpu'),
  cpuunits: plain(['units', 0], 'cpu'),
  hugepages: plain(['hugepages', ''], 'memory'),
  keyboard: plain(['keyboardLayout', 'en-us']),
  machine: plain(['machine', 'pc']),
  memory: plain(['dedicated', 512], 'memory'),
  name: plain(['name', '']),
  numa: plain(['numa', false], 'cpu'),
  onboot: plain(['onBoot', false, true]),
  ostype: plain(['type', 'other'], 'operatingSystem'),
  protection: plain(['protection', false]),
  scsihw: plain(['scsiHardware', 'lsi', 'virtio-scsi-pci']),
  sockets: plain(['sockets', 1], 'cpu'),
  tablet: plain(['tabletDevice', true]),
  vcpus: plain(['hotplugged', 0], 'cpu'),
  agent: {
    block: 'agent',
    first: 'enabled',
    parts: { ...same({ enabled: false, type: 'virtio' }), fstrim_cloned_disks: ['trim', false] },
  },
  audio0: { block: 'audioDevice', parts: { device: ['device', '', 'intel-hda'], ...same({ driver: 'spice' }) } },
  cpu: { block: 'cpu', first: 'cputype', parts: { cputype: ['type', 'kvm64', 'qemu64'], ...same({ flags: [] }) } },
  efidisk0: {
    block: 'efiDisk',
    first: 'file',
    parts: { efitype: ['type', '2m'], 'pre-enrolled-keys': ['preEnrolledKeys', false] },
  },
  smbios1: {
    block: 'smbios',
    parts: same({ uuid: '', family: '', manufacturer: '', product: '', serial: '', version: '' }),
  },
  startup: {
    block: 'startup',
    first: 'order',
    parts: { order: ['order', -1], up: ['upDelay', -1], down: ['downDelay', -1] },
  },
  tpmstate0: { block: 'tpmState', first: 'file', parts: { version: ['version', 'v1.2', 'v2.0'] } },
  vga: { block: 'vga', first: 'type', parts: same({ type: 'std', memory: 16, clipboard: '' }) },
  watchdog: {
    block: 'watchdog',
    first: 'model',
    parts: { ...same({ model: 'i6300esb' }), action: ['action', 'reset', 'none'] },
  },
  diskN: {
    block: 'disks',
    first: 'file',
    parts: {
      ...same({ interface: '', size: 0, serial: '', aio: 'io_uring', cache: 'none', discard: 'ignore' }),
      ...same({ backup: true, replicate: true, iothread: false, ssd: false }),
      storage: ['datastoreId', ''],
    },
  },
  hostpciN: {
    block: 'hostpcis',
    first: 'host',
    parts: { ...same({ mapping: '', mdev: '', pcie: false, rombar: true }), 'x-vga': ['xvga', false] },
  },
  netN: {
    block: 'networkDevices',
    first: 'model',
    parts: {
      ...same({ model: 'virtio', bridge: '', trunks: '', firewall: false, mtu: 0, queues: 0 }),
      link_down: ['disconnected', false],
      macaddr: ['macAddress', ''],
      rate: ['rateLimit', 0],
      tag: ['vlanId', 0],
    },
  },
  numaN: { block: 'numas', parts: same({ cpus: '', memory: 0, hostnodes: '', policy: 'preferred' }) },
  serialN: plain(['device', '', 'socket'], 'serialDevices'),
  usbN: { block: 'usbs', first: 'host', parts: same({ mapping: '', usb3: false }) },
  virtiofsN: {
    block: 'virtiofs',
    first: 'dirid',
    parts: {
      ...same({ cache: 'auto' }),
      dirid: ['mapping', ''],
      'direct-io': ['directIo', false],
      'expose-acl': ['exposeAcl', false],
      'expose-xattr': ['exposeXattr', false],
    },
  },
};

/** The name of the system disk, whichever slot it is in. */
export const SYSTEM_DISK = 'system';

/** `netN` for `net1`. */
export function kindOf(option: string): string {
  if (option === SYSTEM_DISK || /^(scsi|virtio|sata|ide)\d+$/.test(option)) return 'diskN';
  return Object.hasOwn(OPTION_KINDS, option) ? option : option.replace(/\d+$/, 'N');
}

/** Whether the VM has something more with this option, even if all its parts have their usual values. */
export function isDevice(option: string): boolean {
  return /(N|0|^watchdog)$/.test(kindOf(option)) && !option.startsWith('ipconfig');
}

/** The provider's property that has an option: `cpu` for `cores`. Undefined if it has none. */
export function propertyWith(option: string): string | undefined {
  if (option === 'tags') return option;
  if (option.startsWith('ipconfig')) return 'initialization';
  const kind = OPTION_KINDS[kindOf(option)];
  return kind?.block ?? kind?.parts['']?.[0];
}
