import { join } from 'node:path';
import { stringify } from 'yaml';
import { command } from '../real/command.js';
import { layOut } from '../real/layout.js';
import { GATEWAY } from '../real/site.js';
import { debianProgram } from './debian.js';

export interface CloudInit {
  hostname: string;
  /** Of the first NIC. The address is in CIDR notation. */
  mac: string;
  address: string;
  gateway: string;
}

/** Writes the drive that Proxmox makes for a VM with `ipconfig0`. @returns its file. */
export async function writeCloudInit(debian: string, folder: string, settings: CloudInit): Promise<string> {
  const { hostname, mac, gateway } = settings;
  const [address, prefix] = settings.address.split('/');
  const mask = 2 ** 32 - 2 ** (32 - Number(prefix));
  const netmask = [24, 16, 8, 0].map((shift) => (mask >>> shift) & 255).join('.');
  const subnets = [{ type: 'static', address, netmask, gateway }];
  const config = [
    { type: 'physical', name: 'eth0', mac_address: mac.toLowerCase(), subnets },
    { type: 'nameserver', address: [GATEWAY] },
  ];
  const [files, drive] = [join(folder, 'cloud-init'), join(folder, 'cloud-init.iso')];
  layOut(files, {
    texts: {
      'user-data': `#cloud-config\n${stringify({ hostname, manage_etc_hosts: true, fqdn: hostname })}`,
      'meta-data': stringify({ 'instance-id': hostname }),
      'network-config': stringify({ version: 1, config }),
    },
  });
  await command(
    ...debianProgram(debian, 'genisoimage', '-quiet', '-iso-level', '3', '-R', '-V', 'cidata', '-o', drive, files),
  );
  return drive;
}
