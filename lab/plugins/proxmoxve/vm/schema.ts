import { block, bool, list, number, string } from '../../protocol/schema.js';
import type { Property, Schema } from '../../protocol/schema.js';
import { items, maps, text } from '../../protocol/read-value.js';
import { equal } from '../../protocol/values.js';
import type { PropertyMap, Value } from '../../protocol/values.js';
import { DEVICE_SCHEMA, OF_CPU, OF_NIC, OF_PCI, OF_VGA, schemaOf, SMBIOS_TEXTS } from './devices.js';

/** Default of the agent block, also for templates and clones that set none. */
const AGENT: PropertyMap = { enabled: false, timeout: '15m', trim: false, type: 'virtio' };

/**
 * As in the real provider (pulumi-proxmoxve #664): every disk without limits gets this block as input, but no read
 * returns it, so every disk always has a diff in `speed`.
 */
const NO_LIMITS: PropertyMap = {
  iopsRead: 0,
  iopsReadBurstable: 0,
  iopsWrite: 0,
  iopsWriteBurstable: 0,
  read: 0,
  readBurstable: 0,
  write: 0,
  writeBurstable: 0,
};

const limit = number({ default: 0 });

const disk = block({
  aio: string({ default: 'io_uring', oneOf: ['io_uring', 'native', 'threads'] }),
  backup: bool({ default: true }),
  cache: string({ default: 'none', oneOf: ['none', 'writethrough', 'writeback', 'unsafe', 'directsync'] }),
  datastoreId: string({ default: 'local-lvm' }),
  discard: string({ default: 'ignore' }),
  fileFormat: string({ computed: true }),
  fileId: string({ default: '', replace: true }),
  importFrom: string({ default: '' }),
  interface: string({ required: true }),
  iothread: bool({ default: false }),
  pathInDatastore: string({ computed: true }),
  queues: number({ default: 0 }),
  replicate: bool({ default: true }),
  serial: string({ default: '' }),
  size: number({ computed: true, default: 8 }),
  speed: block(Object.fromEntries(Object.keys(NO_LIMITS).map((name) => [name, limit])), { default: NO_LIMITS }),
  ssd: bool({ default: false }),
});

const networkDevice = block({
  ...schemaOf(OF_NIC),
  bridge: string({ default: 'vmbr0' }),
  firewall: bool({ default: false }),
  macAddress: string({ computed: true }),
  model: string({ default: 'virtio', oneOf: ['e1000', 'e1000e', 'rtl8139', 'virtio', 'vmxnet3'] }),
  trunks: string(),
  vlanId: number({ default: 0 }),
});

const ipConfig = block({ address: string(), gateway: string() });

const initialization = block({
  datastoreId: string({ default: 'local-lvm' }),
  fileFormat: string({ computed: true }),
  interface: string({ same: (_, planned) => text(planned) === '' }),
  dns: block({ servers: list(string()) }),
  ipConfigs: list(block({ ipv4: ipConfig, ipv6: ipConfig })),
});

const hostpci = block({
  ...schemaOf(OF_PCI),
  device: string({ required: true }),
  id: string(),
  mapping: string(),
  pcie: bool(),
  rombar: bool(),
});

const replaced = { replace: true } as const;

const blocks: Schema = {
  agent: block(
    {
      enabled: bool({ default: false }),
      timeout: string({ default: '15m' }),
      trim: bool({ default: false }),
      type: string({ default: 'virtio' }),
      waitForIp: block({ disabled: bool({ default: false }), ipv4: bool(), ipv6: bool() }),
    },
    { default: AGENT },
  ),
  cdrom: block(
    { enabled: bool(), fileId: string({ default: '' }), interface: string({ default: 'ide3' }) },
    { default: { enabled: false, fileId: '', interface: 'ide3' } },
  ),
  clone: block({
    datastoreId: string(replaced),
    full: bool({ default: true, ...replaced }),
    retries: number({ default: 1, ...replaced }),
    vmId: number({ required: true, ...replaced }),
  }),
  cpu: block(
    {
      ...schemaOf(OF_CPU),
      flags: list(string()),
      cores: number({ default: 1 }),
      numa: bool({ default: false }),
      sockets: number({ default: 1 }),
      type: string({ default: 'qemu64' }),
    },
    { default: { cores: 1, numa: false, sockets: 1, type: 'qemu64' } },
  ),
  disks: list(disk, { same: sameInAnyOrder }),
  efiDisk: block({
    datastoreId: string({ default: 'local-lvm' }),
    fileFormat: string({ computed: true }),
    preEnrolledKeys: bool({ default: false, ...replaced }),
    type: string({ default: '2m', oneOf: ['2m', '4m'], ...replaced }),
  }),
  hostpcis: list(hostpci),
  initialization,
  memory: block({ dedicated: number({ default: 512 }), floating: number() }, { default: { dedicated: 512 } }),
  networkDevices: list(networkDevice, { computed: true }),
  operatingSystem: block({ type: string({ default: 'other' }) }, { default: { type: 'other' } }),
  serialDevices: list(block({ device: string({ default: 'socket' }) }), { default: [{ device: 'socket' }] }),
  smbios: block({
    ...Object.fromEntries(SMBIOS_TEXTS.map((name) => [name, string()])),
    uuid: string({ computed: true }),
  }),
  startup: block({
    downDelay: number({ default: -1 }),
    order: number({ default: -1 }),
    upDelay: number({ default: -1 }),
  }),
  tpmState: block({
    datastoreId: string({ default: 'local-lvm' }),
    version: string({ default: 'v2.0', oneOf: ['v1.2', 'v2.0'], ...replaced }),
  }),
  vga: block({ ...schemaOf(OF_VGA), type: string({ default: 'std' }) }, { computed: true }),
};

const seconds = (value: number): Property => number({ default: value });

/** proxmoxve:index/vmLegacy:VmLegacy: what prox-ops sets, or finds on VMs that were built by hand. */
export const VM_SCHEMA: Schema = {
  ...blocks,
  ...DEVICE_SCHEMA,
  acpi: bool({ default: true }),
  bios: string({ default: 'seabios', oneOf: ['seabios', 'ovmf'] }),
  bootOrders: list(string(), { computed: true }),
  deleteUnreferencedDisksOnDestroy: bool({ default: true }),
  description: string({ default: '' }),
  ipv4Addresses: list(list(string()), { outputOnly: true }),
  ipv6Addresses: list(list(string()), { outputOnly: true }),
  keyboardLayout: string({ default: 'en-us' }),
  macAddresses: list(string(), { computed: true }),
  machine: string({ default: '' }),
  migrate: bool({ default: false }),
  name: string({ default: '' }),
  networkInterfaceNames: list(string(), { outputOnly: true }),
  nodeName: string({ required: true }),
  onBoot: bool({ default: true }),
  // As in the real provider: a VM stays in its pool when the input is removed.
  poolId: string({ same: (_, planned) => text(planned) === '' }),
  protection: bool({ default: false }),
  purgeOnDestroy: bool({ default: true }),
  rebootAfterUpdate: bool({ default: true }),
  scsiHardware: string({ default: 'virtio-scsi-pci' }),
  started: bool({ default: true }),
  stopOnDestroy: bool({ default: false }),
  tabletDevice: bool({ default: true }),
  tags: list(string(), { same: sameTags }),
  template: bool({ default: false }),
  timeoutClone: seconds(1800),
  timeoutCreate: seconds(1800),
  timeoutMigrate: seconds(1800),
  timeoutMoveDisk: seconds(1800),
  timeoutReboot: seconds(1800),
  timeoutShutdownVm: seconds(1800),
  timeoutStartVm: seconds(1800),
  timeoutStopVm: seconds(300),
  vmId: number({ computed: true }),
};

function sameTags(old: Value, planned: Value): boolean {
  return equal([...items(old)].sort(), [...items(planned)].sort());
}

function sameInAnyOrder(old: Value, planned: Value): boolean {
  const byInterface = (value: Value): PropertyMap[] =>
    maps(value).sort((a, b) => text(a['interface']).localeCompare(text(b['interface'])));
  return equal(byInterface(old), byInterface(planned));
}
