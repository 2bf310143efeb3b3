import { join } from 'node:path';
import { rawStack, REPOSITORY } from './stack-files';

/** Values by their paths, with dots. `undefined` removes a key. */
export type Edits = Record<string, unknown>;

const THOR = { name: 'thor', memory: 16384, cores: 8, bridges: ['vmbr0', 'vmbr1'], storages: ['ceph', 'local', 'zfs'] };
const TWO_HOSTS: Edits = {
  'proxmox.hosts.0.pci': ['igpu'],
  'proxmox.hosts.1': { ...THOR, pci: ['igpu'], usb: ['zigbee'] },
  'nodes.work-1.host': 'thor',
};

/** Raw configuration with ctrl-1 on odin and work-1 on thor. */
export function twoHosts(edits: Edits = {}): Record<string, unknown> {
  const raw = rawStack(join(REPOSITORY, 'test/fixtures/valid/small.yaml'));
  for (const [path, value] of [...Object.entries(TWO_HOSTS), ...Object.entries(edits)]) {
    const keys = path.split('.');
    const last = keys.pop() ?? '';
    const owner = keys.reduce((inner, key) => (inner[key] ??= {}) as Edits, raw);
    if (value === undefined) delete owner[last];
    else owner[last] = structuredClone(value);
  }
  return raw;
}

/** Each provider argument of the stack file, for a worker with a data disk, a PCI device and a USB device. */
export const VM_ARGUMENTS = {
  agent: { trim: false },
  audioDevice: { device: 'AC97' },
  cpu: { type: 'x86-64-v3', flags: ['+aes', '-pcid'], limit: 1.5, numa: true, units: 200 },
  disks: {
    system: { aio: 'native', cache: 'directsync', mbps_rd: 400, serial: 'boot' },
    scsi1: { discard: 'ignore', iothread: false, ssd: false, iops_wr: 900 },
  },
  efiDisk: { type: '2m' },
  hostpcis: { hostpci0: { pcie: false, rombar: false, xvga: true } },
  keyboardLayout: 'de',
  machine: 'pc',
  memory: { floating: 4096 },
  networkDevices: { net0: { firewall: true, model: 'e1000', queues: 4 } },
  numas: [{ device: 'numa0', cpus: '0-3', hostnodes: '0', memory: 8192 }],
  operatingSystem: { type: 'other' },
  options: { rng0: 'source=/dev/urandom' },
  scsiHardware: 'virtio-scsi-pci',
  smbios: { product: 'mini, v2' },
  tabletDevice: false,
  tpmState: { version: 'v2.0' },
  usbs: { usb0: { usb3: true } },
  vga: { type: 'qxl', memory: 32 },
  virtiofs: [{ mapping: 'media', directIo: true }],
  watchdog: { action: 'reset' },
};
