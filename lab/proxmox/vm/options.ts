import { isIP, isIPv4 } from 'node:net';
import type { Part, Value } from '../format.js';
import { parseProperties, splitList } from '../property-string.js';
import { CPU_MODELS } from './cpu-models.js';
import { DRIVES } from './drive-options.js';
import { NIC_MODELS } from './nics.js';

/** A value with its own check, and the message when it fails. */
export function checkedBy(passes: (value: string) => boolean, message: string | ((value: string) => string)): Value {
  const text = (value: string) => (typeof message === 'string' ? message : message(value));
  return { format: (value) => (passes(value) ? undefined : text(value)) };
}

const each = (keys: string, value: Value): Record<string, Value> =>
  Object.fromEntries(keys.split(' ').map((key) => [key, value]));
const flags = (keys: string): Record<string, Value> => each(keys, { type: 'boolean' });
const texts = (keys: string): Record<string, Value> => each(keys, {});
const oneOf = (words: string): Value => ({ enum: words.split(' ') });
const whole = (minimum: number, maximum?: number): Value => ({
  type: 'integer',
  minimum,
  ...(maximum === undefined ? {} : { maximum }),
});

const CONFIG_ID = /^[a-z][a-z0-9_-]+$/i;
const LABEL = '[a-zA-Z0-9]([a-zA-Z0-9-]*[a-zA-Z0-9])?';
const NAME = new RegExp(`^(${LABEL}\\.)*${LABEL}$`);
export const dnsName = checkedBy((value) => NAME.test(value), 'value does not look like a valid DNS name');
const address = checkedBy(
  (value) => splitList(value).every((one) => isIP(one) !== 0 || NAME.test(one)),
  (value) => `value does not look like a valid address: ${value}`,
);
const ipv4 = checkedBy(isIPv4, 'value does not look like a valid IPv4 address');
const TAG = /^[a-z0-9_][a-z0-9_\-+.]*$/i;
const BASE64 = /[A-Za-z0-9+/]+={0,2}/;
const UUID = /[a-f0-9]{8}(-[a-f0-9]{4}){3}-[a-f0-9]{12}/i;
const PCI = '([a-f0-9]{4,}:)?[a-f0-9]{2}:[a-f0-9]{2}(\\.[a-f0-9])?';

const ipv4Config = checkedBy((value) => {
  const [ip = '', bits = ''] = value.split('/');
  return /^(dhcp|manual)$/.test(value) || (isIPv4(ip) && /^\d+$/.test(bits) && Number(bits) > 7 && Number(bits) <= 32);
}, 'value does not look like a valid ipv4 network configuration');

/** The lab has no custom CPU models. */
function unknownModel(cpu: string): string | undefined {
  const { cputype = '' } = parseProperties(cpu, 'cputype');
  if (cputype === '') return 'CPU is missing cputype';
  if (cputype.startsWith('custom-')) return `Custom cputype '${cputype.slice('custom-'.length)}' not found`;
  return CPU_MODELS.has(cputype)
    ? undefined
    : `Built-in cputype '${cputype}' is not defined (missing 'custom-' prefix?)`;
}

const net: Record<string, Part> = {
  model: { ...oneOf([...NIC_MODELS].join(' ')), isDefault: true, required: true },
  macaddr: checkedBy(
    (value) => /^[a-f0-9][02468ace](:[a-f0-9]{2}){5}$/i.test(value),
    'value does not look like a valid unicast MAC address',
  ),
  ...Object.fromEntries(
    [...NIC_MODELS].map((model): [string, Part] => [model, { alias: 'macaddr', keyAlias: 'model' }]),
  ),
  bridge: checkedBy(
    (value) => /^[-_.\w]+$/.test(value),
    (value) => `invalid bridge ID '${value}'`,
  ),
  queues: whole(0, 64),
  rate: { type: 'number', minimum: 0 },
  tag: whole(1, 4094),
  trunks: { pattern: /\d+(-\d+)?(;\d+(-\d+)?)*/ },
  mtu: whole(1, 65_520),
  ...flags('firewall link_down host-tunnel'),
};

const hostpci: Record<string, Part> = {
  host: { pattern: new RegExp(`${PCI}(;${PCI})*`), isDefault: true },
  mapping: checkedBy(
    (value) => CONFIG_ID.test(value),
    (value) => `invalid configuration ID '${value}'`,
  ),
  romfile: { pattern: /[^,;]+/ },
  mdev: { pattern: /[^/.:]+/ },
  driver: oneOf('vfio keep'),
  ...flags('rombar pcie x-vga legacy-igd'),
  ...each('vendor-id device-id sub-vendor-id sub-device-id', { pattern: /0x[0-9a-f]{4}/i }),
};

const MACHINE =
  /pc|pc(-i440fx)?-\d+(\.\d+)+(\+pve\d+)?(\.pxe)?|q35|pc-q35-\d+(\.\d+)+(\+pve\d+)?(\.pxe)?|virt(-\d+(\.\d+)+)?(\+pve\d+)?/;

/** Every VM option without an index, as `qm` documents them. */
const PLAIN: Record<string, Value> = {
  ...flags('acpi allow-ksm autostart ciupgrade freeze keephugepages kvm localtime numa onboot protection reboot'),
  ...flags('tablet tdf template'),
  ...each('cores smp sockets vcpus', whole(1)),
  ...each('balloon migrate_speed', whole(0)),
  ...texts('affinity amd-sev args cicustom cipassword ciuser hookscript intel-tdx ivshmem rng0 searchdomain'),
  ...texts('spice_enhancements sshkeys vmstatestorage'),
  cpuunits: whole(1, 262_144),
  shares: whole(0, 50_000),
  cpulimit: { type: 'number', minimum: 0, maximum: 128 },
  migrate_downtime: { type: 'number', minimum: 0 },
  agent: {
    parts: {
      enabled: { type: 'boolean', isDefault: true, required: true },
      type: oneOf('virtio isa'),
      ...flags('fstrim_cloned_disks freeze-fs'),
      ...each('freeze-fs-on-backup guest-fsfreeze', { alias: 'freeze-fs' } as Part),
    },
  },
  arch: oneOf('x86_64 aarch64'),
  audio0: {
    parts: { device: { ...oneOf('ich9-intel-hda intel-hda AC97'), required: true }, driver: oneOf('spice none') },
  },
  bios: oneOf('seabios ovmf'),
  boot: {
    parts: {
      legacy: { pattern: /[acdn]{1,4}/, isDefault: true },
      order: checkedBy(
        (value) => splitList(value).every(isBootDevice),
        (value) => `invalid boot device '${splitList(value).find((device) => !isBootDevice(device))}'`,
      ),
    },
  },
  bootdisk: { pattern: /(ide|sata|scsi|virtio)\d+/ },
  citype: oneOf('configdrive2 nocloud opennebula'),
  cpu: {
    format: unknownModel,
    parts: {
      cputype: { isDefault: true },
      ...texts('flags hv-vendor-id phys-bits reported-model'),
      hidden: { type: 'boolean' },
      'guest-phys-bits': whole(32, 64),
      level: whole(0, 4_294_967_295),
    },
  },
  description: { maxLength: 8192 },
  hotplug: checkedBy(
    (value) => /^[01]$/.test(value) || splitList(value).every(isHotplug),
    (value) => `invalid hotplug feature '${splitList(value).find((feature) => !isHotplug(feature))}'`,
  ),
  hugepages: oneOf('any 2 1024'),
  keyboard: oneOf('de de-ch da en-gb en-us es fi fr fr-be fr-ca fr-ch hu is it ja lt mk nl no pl pt pt-br sv sl tr'),
  machine: {
    parts: {
      type: { pattern: MACHINE, maxLength: 40, isDefault: true },
      viommu: oneOf('intel virtio'),
      'aw-bits': { type: 'number', minimum: 32, maximum: 64 },
      ...flags('enable-s3 enable-s4'),
    },
  },
  memory: { parts: { current: { ...whole(16), isDefault: true, required: true } } },
  name: dnsName,
  nameserver: address,
  ostype: oneOf('other wxp w2k w2k3 w2k8 wvista win7 win8 win10 win11 l24 l26 solaris'),
  scsihw: oneOf('lsi lsi53c810 virtio-scsi-pci virtio-scsi-single megasas pvscsi'),
  smbios1: {
    maxLength: 512,
    parts: {
      uuid: { pattern: UUID },
      base64: { type: 'boolean' },
      ...each('version serial manufacturer product sku family', { pattern: BASE64 }),
    },
  },
  startdate: { pattern: /now|\d{4}-\d{1,2}-\d{1,2}(T\d{1,2}:\d{1,2}:\d{1,2})?/ },
  startup: checkedBy(
    (value) => value.split(',').every((part) => /^\s*$|^(order=)?\d+$|^(up|down)=\d+$/.test(part)),
    'unable to parse startup options',
  ),
  tags: checkedBy((value) => splitList(value).every((tag) => TAG.test(tag)), 'invalid characters in tag'),
  vga: {
    parts: {
      type: {
        ...oneOf('cirrus qxl qxl2 qxl3 qxl4 none serial0 serial1 serial2 serial3 std virtio virtio-gl vmware'),
        isDefault: true,
      },
      memory: whole(4, 512),
      clipboard: oneOf('vnc'),
    },
  },
  vmgenid: { pattern: new RegExp(`${UUID.source}|[01]`, 'i') },
  watchdog: {
    parts: {
      model: { ...oneOf('i6300esb'), isDefault: true },
      action: oneOf('reset shutdown poweroff pause debug none'),
    },
  },
};

/** Options with an index: how many there are, and their values. */
const NUMBERED: Record<string, [count: number, value: Value]> = {
  ...DRIVES,
  hostpci: [16, { parts: hostpci }],
  ipconfig: [
    32,
    {
      parts: {
        ip: ipv4Config,
        gw: { ...ipv4, requires: 'ip' },
        ip6: {},
        gw6: { requires: 'ip6' },
      },
    },
  ],
  net: [32, { parts: net }],
  numa: [8, {}],
  parallel: [3, { pattern: /\/dev\/parport\d+|\/dev\/usb\/lp\d+/ }],
  serial: [4, { pattern: /\/dev\/[^,]+|socket/ }],
  usb: [15, {}],
  virtiofs: [10, {}],
};

/** What an option may be; undefined when a VM has no such option. */
export function optionOf(key: string): Value | undefined {
  if (Object.hasOwn(PLAIN, key)) return PLAIN[key];
  const [, name = '', index] = /^([a-z]+)(0|[1-9]\d*)$/.exec(key) ?? [];
  const [count, value] = (Object.hasOwn(NUMBERED, name) && NUMBERED[name]) || [0, {}];
  return Number(index) < count ? value : undefined;
}

function isBootDevice(device: string): boolean {
  return /^(ide|sata|scsi|virtio|net|usb|hostpci)\d+$/.test(device) && optionOf(device) !== undefined;
}

function isHotplug(feature: string): boolean {
  return /^(network|disk|cpu|memory|usb|cloudinit)$/.test(feature);
}
