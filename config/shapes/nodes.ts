import { z } from 'zod';
import {
  cidr,
  device,
  dnsLabel,
  flag,
  form,
  ip,
  mac,
  mappingId,
  mtu,
  oneOf,
  pool,
  proxmoxTag,
  quoted,
  role,
  slot,
  storage,
  text,
  variant,
  vlanId,
  vmId,
  whole,
} from './scalars';
import { patches } from './talos';
import { places } from './proxmox';
import { vmArguments } from './vm';

const count = whole(1);
// A VM that exists may be smaller than a new one must be. A lower number for memory is meant as GiB.
const memory = whole(512);
const disk = whole(1);

const placedDisk = z.strictObject({
  size: whole(1).describe('Size in GiB.'),
  storage: storage.optional().describe('Instead of dataStorage.'),
  interface: form(/^(virtio(\d|1[0-5])|sata[0-5])$/, 'virtio0 to virtio15, or sata0 to sata5')
    .optional()
    .describe('A slot on another bus, like virtio1 or sata1. Default: the SCSI slot of its place in the list.'),
});

function dataDisks(least: number) {
  const error = ({ input }: { input?: unknown }): string =>
    JSON.stringify(input ?? '').includes('/dev/')
      ? 'expected a size: Proxmox lets no API token attach a physical disk. Pass its controller through (pci), or make it a storage'
      : 'expected a size in GiB, or a list of sizes or of { size, storage, interface }';
  const one = z.union([whole(0).describe('Size in GiB.'), placedDisk], { error });
  const several = z.array(one).max(30, { error: 'expected at most 30 data disks' });
  return z.union([whole(least).describe('Size in GiB.'), several], { error }).optional();
}

const hardware = z.strictObject({
  cores: count.describe('CPU cores of each socket.'),
  sockets: count.default(1).describe('CPU sockets.'),
  memory: memory.describe('Memory in MiB. A new node needs 2048.'),
  disk: disk.describe('System disk in GiB. A new VM needs 10.'),
  dataDisk: dataDisks(1).describe(
    'Data disk in GiB, which outlives the VM, or a list for scsi1, scsi2 and so on. Absent: none.',
  ),
  vm: vmArguments.optional().describe('Like proxmox.vm, for the nodes of this role.'),
});

const hardwareOverrides = z.strictObject({
  cores: count.optional().describe('CPU cores of each socket.'),
  sockets: count.optional().describe('CPU sockets.'),
  memory: memory.optional().describe('Memory in MiB.'),
  disk: disk.optional().describe('System disk in GiB.'),
  dataDisk: dataDisks(0).describe('Data disk in GiB, which outlives the VM, or a list of them. 0: none on this node.'),
});

const startup = z.strictObject({
  order: whole(0).optional().describe('Lower starts first. Default: 1 control planes, 2 workers.'),
  upDelay: whole(0).optional().describe('Seconds to wait after this VM has started.'),
  downDelay: whole(0)
    .optional()
    .describe('Seconds that Proxmox waits for this VM to shut down. Default: 600 with the QEMU guest agent.'),
});

const cloudInit = z.strictObject({
  nameservers: z
    .array(ip)
    .min(1)
    .optional()
    .describe('DNS servers, unless cluster.nameservers or DHCP names some. Default: those of the Proxmox host.'),
  networks: z
    .array(text)
    .optional()
    .describe('Further networks whose address cloud-init gives, instead of the machine configuration.'),
});

/** The keys of a node that its role can set, too. They have no default here, so that the node's own default applies. */
export const sharedKeys = {
  variant: variant.optional().describe('Default for the nodes of this role.'),
  pool: pool.optional().describe('Default for the nodes of this role.'),
  bios: oneOf('seabios', 'ovmf').optional().describe('Default for the nodes of this role.'),
  onBoot: flag.optional().describe('Default for the nodes of this role.'),
  startup: startup.optional().describe('Defaults for the nodes of this role.'),
  cloudInit: cloudInit.pick({ nameservers: true }).optional().describe('Defaults for the nodes of this role.'),
  tags: z.array(proxmoxTag).optional().describe('Further Proxmox tags of all nodes of this role.'),
  labels: z.record(text, quoted).optional().describe('Kubernetes labels of all nodes of this role.'),
  taints: z.record(text, quoted).optional().describe('Kubernetes taints of all nodes of this role.'),
};

export const roles = z
  .strictObject({
    controlplane: hardware.extend(sharedKeys).describe('What control planes share.'),
    worker: hardware.extend(sharedKeys).describe('What workers share.'),
  })
  .describe('The hardware of each role, and what else its nodes share.');

const trunk = z.strictObject({
  vlans: z.array(vlanId).default([]).describe('VLAN tags of the NIC. Default: all VLANs of the bridge.'),
  mtu: mtu.optional().describe('MTU of the NIC.'),
});

const platform = form(/^[a-z][a-z0-9-]*$/, 'a platform of Talos, like metal or nocloud');

const metal = z.strictObject({
  installDisk: device.describe('System disk. Talos is installed only if it is empty, or has nothing but Talos.'),
  dataDisks: z.array(device).default([]).describe('Disks for LINSTOR. With one, the node has a satellite.'),
  platform: platform.default('metal').describe('Platform of its installer image.'),
});

export const nodeShape = z.strictObject({
  role: role.describe('Control planes run etcd.'),
  vmId: vmId.describe('VM id in Proxmox. It stays the same when the node is replaced.'),
  vmName: form(
    /^[a-zA-Z\d]([a-zA-Z\d-]*[a-zA-Z\d])?(\.[a-zA-Z\d]([a-zA-Z\d-]*[a-zA-Z\d])?)*$/,
    'a DNS name, like talos-w1',
  )
    .optional()
    .describe('Name of the VM in Proxmox. Default: that of the node.'),
  host: text.describe('Proxmox host, by name. A change replaces the node.'),
  metal: metal.optional().describe('For a machine without a VM, instead of `vmId` and `host`. It needs `uuid`.'),
  address: ip.describe('Address of the first NIC, in cluster.subnet.'),
  ipv6: ip
    .optional()
    .describe('IPv6 address of the first NIC, in cluster.ipv6.subnet. Default: derived from `address`.'),
  variant: variant.default('standard').describe('Image of the node: a key of talos.extensions.'),
  pci: z
    .array(text)
    .max(16, { error: 'expected at most 16 PCI devices' })
    .default([])
    .describe('PCI mappings passed through, by name: a GPU, a storage controller, a Coral TPU.'),
  usb: z
    .array(mappingId('USB'))
    .max(4, { error: 'expected at most 4 USB devices' })
    .default([])
    .describe('USB mappings passed through, by name: a Zigbee stick, a UPS.'),
  ...places,
  pool: pool.optional().describe('Instead of proxmox.pool.'),
  vm: vmArguments.optional().describe('Like proxmox.vm, for this node.'),
  unmanaged: z
    .array(text)
    .optional()
    .describe(
      'Options that you manage in Proxmox, like scsi2 for a physical disk. They are no drift, but a new VM would lack them.',
    ),
  platform: platform
    .optional()
    .describe('Platform of an adopted VM that was not installed as nocloud. Set by `adopt`, and removed with that VM.'),
  networks: z.record(text, cidr).default({}).describe('Addresses on further networks, in CIDR notation.'),
  trunk: trunk.optional().describe('A further NIC with tagged VLANs and no address, for Multus.'),
  uuid: z
    .string()
    .regex(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/, 'expected a UUID in lower case')
    .optional()
    .describe('SMBIOS UUID of the VM. Default: derived from the name.'),
  mac: mac.optional().describe('MAC address of the first NIC. Default: derived from the name.'),
  macs: z
    .record(text, mac)
    .default({})
    .describe('MAC addresses of further NICs, by network; `trunk` for the trunk. Default: derived from the name.'),
  nicOrder: z
    .array(text)
    .optional()
    .describe(
      'Order of the further NICs, which decides their names: networks, and `trunk`. Default: by VLAN, then the trunk.',
    ),
  release: slot.optional().describe('Release slot of this node, instead of the active one. Set by a rollback.'),
  hardware: hardwareOverrides.prefault({}).describe('Overrides of the hardware of the role.'),
  bios: oneOf('seabios', 'ovmf').default('seabios').describe('Firmware; ovmf is UEFI.'),
  startup: startup.prefault({}).describe('When Proxmox starts the VM with its host.'),
  cloudInit: cloudInit.optional().describe('What cloud-init gives the VM.'),
  onBoot: flag.default(true).describe('Whether Proxmox starts the VM with its host.'),
  tags: z.array(proxmoxTag).default([]).describe('Further Proxmox tags.'),
  labels: z
    .record(text, quoted)
    .default({})
    .describe('Kubernetes node labels. They can use `${node.name}`, `${node.host}` and `${node.address}`.'),
  taints: z.record(text, quoted).default({}).describe('Kubernetes node taints: `key: value:Effect`.'),
  patches: patches.describe('Patches of the machine configuration, applied after those of talos.patches.'),
});

const NO_VM = { error: 'expected none, because a node with `metal` has no VM' };

export const metalNodeShape = nodeShape.extend({
  vmId: z.literal(0, NO_VM).default(0),
  vmName: z.never(NO_VM).optional(),
  host: z.literal('', NO_VM).default(''),
});

export const nodes = z.record(dnsLabel, nodeShape).describe('The nodes, by name.');

export type NodeConfig = z.infer<typeof nodeShape>;
export type Metal = z.infer<typeof metal>;
export type Hardware = Omit<z.infer<typeof hardware>, 'vm'>;
