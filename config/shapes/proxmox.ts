import { z } from 'zod';
import { cpuType } from './cpuType';
import { bridge, flag, form, mappingId, pool, proxmoxUrl, storage, vmId, whole } from './scalars';
import { vmArguments } from './vm';

/** The names that Proxmox accepts. */
const hostName = form(/^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?$/, 'a host name of Proxmox (letters, digits, hyphens)');

const region = form(
  /^[A-Za-z0-9]([-\w.]{0,61}[A-Za-z0-9])?$/,
  'a Kubernetes label value (letters, digits, -_. up to 63)',
);

/** What a host can set for its nodes, and a node for itself. */
export const places = {
  bridge: bridge.optional().describe('Instead of proxmox.bridge.'),
  trunkBridge: bridge.optional().describe('Instead of proxmox.trunkBridge.'),
  storage: storage.optional().describe('Instead of proxmox.storage.'),
  dataStorage: storage.optional().describe('Instead of proxmox.dataStorage.'),
};

const host = z.strictObject({
  name: hostName.describe('Name of the node in the Proxmox cluster.'),
  memory: whole(1).describe('Memory in MiB.'),
  cores: whole(1).describe('CPU threads, as Proxmox counts them.'),
  bridges: z.array(bridge).min(1).describe('Linux bridges of the host.'),
  storages: z.array(storage).min(1).describe('Storages that the host has, shared ones included.'),
  pci: z.array(mappingId('PCI')).default([]).describe('PCI mappings, by name: once for each device on this host.'),
  usb: z.array(mappingId('USB')).default([]).describe('USB mappings, like `pci`. Absent: only `plan` checks them.'),
  ...places,
  imageStorage: storage.optional().describe('Instead of proxmox.imageStorage.'),
});

export const proxmox = z
  .strictObject({
    endpoint: proxmoxUrl.describe('Any Proxmox host, as https://host:8006.'),
    certificate: form(/^\s*-----BEGIN CERTIFICATE-----/, 'a certificate in PEM')
      .optional()
      .describe(
        'Certificate that the Proxmox API is trusted by, in PEM: its CA (/etc/pve/pve-root-ca.pem), or a ' +
          'self-signed one. Not needed if your system already trusts it.',
      ),
    hosts: z
      .array(host)
      .min(1)
      .describe('Proxmox hosts. Add new ones at the end, because template ids depend on the order.'),
    bridge: bridge.default('vmbr0').describe('Bridge of the first NIC of every node.'),
    trunkBridge: bridge.optional().describe('Bridge of trunks, and of further networks that name none.'),
    storage: storage.describe('Storage of system disks and templates.'),
    dataStorage: storage.describe('Storage of data disks.'),
    backupDataDisks: flag.default(true).describe("Whether Proxmox's backups of a node's VM include its data disks."),
    imageStorage: storage
      .default('local')
      .describe('Storage of imported images, with the content type `import`. Not one that several hosts share.'),
    templateIds: z
      .strictObject({ a: vmId.describe('First id of slot a.'), b: vmId.describe('First id of slot b.') })
      .catchall(vmId)
      .describe('First VM id of each template slot, and of each variant that you name. Each has two ids per host.'),
    cpuType: cpuType.default('host').describe('CPU type of every VM.'),
    pool: pool.optional().describe('Resource pool of the VMs of all nodes. It must exist.'),
    region: region
      .optional()
      .describe(
        'Gives each node with a VM this label `topology.kubernetes.io/region`, and its `host` as ' +
          "`topology.kubernetes.io/zone`. A node's own label wins. Absent: no such labels. `init` and the first `up` set it.",
      ),
    vm: vmArguments.optional().describe('Arguments of the Proxmox provider for the VMs of all nodes.'),
  })
  .describe('The Proxmox VE cluster.');

export type HostConfig = z.infer<typeof host>;
