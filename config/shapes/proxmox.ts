import { z } from 'zod';
import { cpuType } from './cpuType';
import { flag, form, proxmoxUrl, vmId, whole } from './scalars';

/** The names that Proxmox accepts. */
const hostName = form(/^[A-Za-z0-9]([A-Za-z0-9-]*[A-Za-z0-9])?$/, 'a host name of Proxmox (letters, digits, hyphens)');
const bridge = form(/^[\w.-]{1,15}$/, 'the name of a bridge, like vmbr0');
const storage = form(/^[A-Za-z][\w.-]*[A-Za-z0-9]$/, 'the ID of a Proxmox storage, like local-lvm');
const mapping = form(/^[A-Za-z][\w-]+$/, 'the ID of a PCI mapping (a letter, then letters, digits and _-)');

const host = z.strictObject({
  name: hostName.describe('Name of the node in the Proxmox cluster.'),
  memory: whole(1).describe('Memory in MiB.'),
  cores: whole(1).describe('CPU threads, as Proxmox counts them.'),
  bridges: z.array(bridge).min(1).describe('Linux bridges of the host.'),
  storages: z.array(storage).min(1).describe('Storages that the host has, shared ones included.'),
  pci: z.array(mapping).default([]).describe('PCI mappings that have a device on this host, by name.'),
});

export const proxmox = z
  .strictObject({
    endpoint: proxmoxUrl.describe('Any Proxmox host, as https://host:8006.'),
    certificate: form(/^\s*-----BEGIN CERTIFICATE-----/, 'a certificate in PEM')
      .optional()
      .describe(
        'Certificate that the Proxmox API is trusted by, in PEM: its authority (/etc/pve/pve-root-ca.pem), or a ' +
          'self-signed one. Not needed if your system already trusts it.',
      ),
    hosts: z
      .array(host)
      .min(1)
      .describe('Proxmox hosts. Add new ones at the end, because template ids depend on the order.'),
    bridge: bridge.describe('Bridge of the first NIC of every node.'),
    trunkBridge: bridge.optional().describe('Bridge with the VLANs, for all further NICs.'),
    storage: storage.describe('Storage of system disks and templates.'),
    dataStorage: storage.describe('Storage of data disks.'),
    backupDataDisks: flag
      .optional()
      .describe("Whether Proxmox's backups of a node's VM include its data disks. Absent: no. `init` sets it."),
    imageStorage: storage.describe(
      'Storage of imported images, with the content type `import`. Not one that several hosts share.',
    ),
    templateIds: z
      .strictObject({ a: vmId.describe('First id of slot a.'), b: vmId.describe('First id of slot b.') })
      .describe('First VM id of each template slot. A slot has two ids per host.'),
    cpuType: cpuType.default('host').describe('CPU type of every VM.'),
  })
  .describe('The Proxmox VE cluster.');

export type HostConfig = z.infer<typeof host>;
