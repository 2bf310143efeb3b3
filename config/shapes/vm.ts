import { type ComparedArgument, SPEED_LIMITS } from '@prox-ops/operations/vmOptions/optionTable';
import { mapValues } from 'es-toolkit/object/mapValues';
import { z } from 'zod';
import { cpuType } from './cpuType';
import { flag, form, mappingId, oneOf, storage, text, whole } from './scalars';

/*
 * Arguments of the Proxmox provider's VM, by their own names. This is a list of what is allowed. It leaves out what has
 * another key, what the safety of a replacement depends on, and what Proxmox refuses to an API token: that refusal would
 * come after the old VM was deleted. `options` has the rest of what a token may set, in Proxmox's own words.
 */

function some<T extends z.ZodRawShape>(shape: T) {
  return z.strictObject(shape).partial();
}

function bySlot<T extends z.ZodType>(kind: string, value: T) {
  return z.record(form(new RegExp(`^${kind}(0|[1-9]\\d?)$`), `a slot like ${kind}0`), value);
}

function amount(maximum: number): z.ZodNumber {
  const error = `expected a number from 0 to ${maximum}`;
  return z.number({ error }).min(0, { error }).max(maximum, { error });
}

const CPU_FLAGS = 'aes amd-no-ssb amd-ssbd ibpb md-clear nested-virt pcid pdpe1gb spec-ctrl ssbd virt-ssbd';
const KEYBOARDS = 'da de de-ch en-gb en-us es fi fr fr-be fr-ca fr-ch hu is it ja lt mk nl no pl pt pt-br sl sv tr';

// QEMU turns on the flags of Hyper-V only together with others, which Proxmox sets only for Windows.
const cpuFlag = form(
  new RegExp(`^([+-](${CPU_FLAGS.replaceAll(' ', '|')})|-hv-(evmcs|tlbflush))$`),
  `+ or - before one of ${CPU_FLAGS}`,
);
const ranges = form(/^\d+(-\d+)?(;\d+(-\d+)?)*$/, "numbers or ranges as text, like '0-3'");

const diskOptions = {
  aio: oneOf('io_uring', 'native', 'threads').describe('Asynchronous I/O.'),
  // With `unsafe`, etcd and databases lose what they have confirmed.
  cache: oneOf('none', 'directsync', 'writethrough', 'writeback').describe('Cache mode.'),
  discard: oneOf('on', 'ignore').describe('Whether freed blocks return to the storage. Default: on.'),
  iothread: flag.describe('A thread for this disk. Default: true, if the controller supports it.'),
  ssd: flag.describe('Show it as an SSD. Default: true, except on VirtIO.'),
  backup: flag.describe('Whether Proxmox backups include it. Default for a data disk: proxmox.backupDataDisks.'),
  replicate: flag.describe('Whether Proxmox replication includes it.'),
  ...mapValues(SPEED_LIMITS, () => whole(1).describe('Speed limit, as in Proxmox.')),
};

const systemDisk = some({
  ...diskOptions,
  interface: oneOf('scsi0', 'virtio0').describe('Bus. Nodes with the same host and variant must have the same.'),
  // By these, Talos' selectors and the deletion check know the other disks.
  serial: form(
    /^(?!data|scratch)[\w.-]{1,20}$/,
    'up to 20 letters, digits and _ . - that begin neither with data nor with scratch',
  ).describe('Serial number.'),
});

const furtherDisk = some({
  ...diskOptions,
  serial: form(/^[\w.-]{0,20}$/, 'up to 20 letters, digits and the characters _ . -').describe(
    "Serial number of a data disk. `''`: none. Default: `data`, `data2` and so on.",
  ),
  size: whole(0).describe('GiB. Makes it a scratch disk, which is deleted with the VM. 0: none.'),
  datastoreId: storage.describe('Storage of a scratch disk. Default: that of the system disk.'),
});

const numaNode = z.strictObject({
  device: form(/^numa[0-7]$/, 'numa0 to numa7').describe('Slot.'),
  cpus: ranges.describe('Its virtual cores.'),
  memory: whole(64).describe('Its memory in MiB.'),
  // The provider crashes when it reads a NUMA node without them.
  hostnodes: ranges.describe('NUMA nodes of the host.'),
  policy: oneOf('preferred', 'bind', 'interleave').optional().describe('How memory is taken from them.'),
});

const share = z.strictObject({
  mapping: mappingId('directory').describe('Directory mapping, by name.'),
  cache: oneOf('auto', 'always', 'metadata', 'never').optional().describe('Cache mode.'),
  directIo: flag.optional().describe('Honour O_DIRECT.'),
  exposeAcl: flag.optional().describe('Support POSIX ACLs.'),
  exposeXattr: flag.optional().describe('Support extended attributes.'),
});

const HOTPLUG = '(network|disk|cpu|usb|cloudinit)';
const RNG_LIMIT = '(max_bytes=\\d{1,9}|period=[1-9]\\d{0,8})';
const RNG = new RegExp(`^(?!.*\\b(\\w+)=.*\\b\\1=)(${RNG_LIMIT},)*(source=)?/dev/u?random(,${RNG_LIMIT})*$`);
const bit = whole(0, 1);

/** Only values that every supported Proxmox takes, and with which a VM starts. `whyRefused` has the other options. */
const proxmoxOptions = some({
  autostart: bit.describe('Proxmox ignores it.'),
  hotplug: z
    .union([bit, form(new RegExp(`^([01]|${HOTPLUG}(,${HOTPLUG})*)$`), "0, 1, or features like 'disk,network,usb'")])
    .describe('What can be added while the VM runs, except `memory`.'),
  localtime: bit.describe('The clock of the VM has local time.'),
  migrate_downtime: amount(2000).describe('Longest pause of a migration, in seconds.'),
  migrate_speed: whole(0, 1_000_000).describe('Speed limit of a migration, in MB/s.'),
  rng0: form(RNG, "a random device like 'source=/dev/urandom,max_bytes=1024,period=1000'").describe('Random device.'),
  shares: whole(0, 50_000).describe('Weight for ballooning.'),
  tdf: bit.describe('Time drift fix.'),
});

const allowedArguments = some({
  agent: some({ trim: flag.describe('Trim disks after a move. Default: true.') }).describe('Guest agent.'),
  audioDevice: some({
    device: oneOf('AC97', 'ich9-intel-hda', 'intel-hda').describe('Model.'),
    driver: oneOf('spice').describe('Driver.'),
  }).describe('Sound card. It needs the console qxl or virtio.'),
  cpu: some({
    type: cpuType.describe('CPU type, instead of proxmox.cpuType.'),
    flags: z.array(cpuFlag).describe('CPU flags, like `+aes`.'),
    limit: amount(128).describe('Most CPU time, in cores. 0: no limit.'),
    numa: flag.describe('Enable NUMA.'),
    units: whole(1, 262_144).describe('Weight against other VMs.'),
  }).describe('CPU.'),
  disks: some({ system: systemDisk.describe('The system disk.') })
    .catchall(furtherDisk)
    .describe('Disks: `system`, and data disks or scratch disks by slot (`scsi1`).'),
  efiDisk: some({ type: oneOf('2m', '4m').describe('Size. Default: 4m.') }).describe('EFI disk, with `bios: ovmf`.'),
  hostpcis: bySlot(
    'hostpci',
    some({
      mdev: form(/^[\w-]+$/, 'the type of a mediated device').describe('Type of a mediated device (vGPU).'),
      pcie: flag.describe('Attach it as PCI Express. Default: true.'),
      rombar: flag.describe('Show the ROM of the device. Default: true.'),
      xvga: flag.describe('It is the primary GPU.'),
    }),
  ).describe('Devices of `pci`, by slot (`hostpci0`).'),
  keyboardLayout: oneOf(...KEYBOARDS.split(' ')).describe('Keyboard of the console.'),
  machine: form(
    /^(pc|q35|pc-(i440fx|q35)-([5-9]|[1-9]\d)\.[0-2](\+pve\d)?)$|^q35,viommu=(intel|virtio)$/,
    'a machine type like q35, pc or pc-q35-9.0, with a version of QEMU from 5.0 on',
  ).describe('Machine type. Default: q35.'),
  memory: some({ floating: whole(0).describe('Least memory in MiB. 0: no ballooning.') }).describe('Ballooning.'),
  networkDevices: bySlot(
    'net',
    some({
      firewall: flag.describe('Use the firewall of Proxmox.'),
      model: oneOf('virtio', 'e1000', 'e1000e', 'vmxnet3').describe('Model.'),
      queues: whole(0, 64).describe('Packet queues.'),
      rateLimit: amount(100_000).describe('Megabytes per second. 0: no limit.'),
    }),
  ).describe('NICs, by slot (`net0`).'),
  numas: z.array(numaNode).describe('NUMA nodes of the VM.'),
  operatingSystem: some({ type: oneOf('l26', 'other').describe('Default: l26.') }).describe('Type of the guest.'),
  options: proxmoxOptions.describe('Further options as `qm config` shows them. Each new VM gets them.'),
  scsiHardware: oneOf('virtio-scsi-single', 'virtio-scsi-pci').describe('SCSI controller. Default: the first.'),
  smbios: some({
    family: text.describe('Family.'),
    manufacturer: text.describe('Manufacturer.'),
    product: text.describe('Product.'),
    serial: form(/^(?!.*\bds=)\S/, 'text without ds=, which would configure Talos').describe('Serial number.'),
    version: text.describe('Version.'),
  }).describe('SMBIOS data.'),
  tabletDevice: flag.describe('USB tablet for the console.'),
  tpmState: some({ version: oneOf('v2.0', 'v1.2').describe('Version.') }).describe('A TPM. Each VM gets a new one.'),
  usbs: bySlot('usb', some({ usb3: flag.describe('Use USB 3.') })).describe('Devices of `usb`, by slot (`usb0`).'),
  vga: some({
    type: oneOf('serial0', 'std', 'virtio', 'qxl', 'vmware', 'cirrus', 'none').describe('Default: serial0.'),
    memory: whole(4, 512).describe('Memory in MiB.'),
    clipboard: oneOf('vnc').describe('Clipboard. Not with the console serial0 or none.'),
  }).describe('Console.'),
  virtiofs: z.array(share).max(8, { error: 'expected at most 8 directories' }).describe('Directories of the host.'),
  watchdog: some({
    model: oneOf('i6300esb').describe('Model.'),
    action: oneOf('reset', 'shutdown', 'poweroff', 'pause', 'debug', 'none').describe('What a timeout does.'),
  }).describe('Watchdog.'),
});

/** A stack file cannot contain `undefined`, and the provider's types do not accept it. */
type Given<T> = T extends object ? { [K in keyof T]: Given<Exclude<T[K], undefined>> } : T;

export type VmArguments = Given<z.infer<typeof allowedArguments>>;

/** The keys of a block, also if the stack file has a list of such blocks, or one for each slot. */
type KeysOfBlock<Block> = Block extends (infer Entry)[]
  ? keyof Entry
  : string extends keyof Block
    ? keyof Block[string & keyof Block]
    : keyof Block;

/** Each argument of the provider that a stack file can set, like `machine` or `networkDevices.firewall`. */
export type SettableArgument = {
  [Key in keyof VmArguments]-?: NonNullable<VmArguments[Key]> extends object
    ? `${Key}.${KeysOfBlock<NonNullable<VmArguments[Key]>> & string}`
    : Key;
}[Exclude<keyof VmArguments, 'options'>];

/** Without a row, the VM would get the device, and `status` would then report it as a manual change. */
type NeedsRowInOptionTable = Record<Exclude<SettableArgument, ComparedArgument>, 'has no row'>;

export const vmArguments = allowedArguments satisfies NeedsRowInOptionTable;
