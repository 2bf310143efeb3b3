import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { layOut } from '../real/layout.js';
import { BRIDGE } from '../real/sandbox.js';
import { GATEWAY } from '../real/site.js';

export interface ReservedLease {
  mac: string;
  address: string;
}

/** A home router's DHCP server, which is also the name server and the time server. It answers one NIC. @returns its end. */
export async function startDhcpServer(
  debian: string,
  folder: string,
  { mac, address }: ReservedLease,
): Promise<() => void> {
  const settings = [
    ...[`interface ${BRIDGE}`, `start ${address}`, `end ${address}`, `static_lease ${mac} ${address}`],
    `lease_file ${join(folder, 'dhcp.leases')}`,
    'option subnet 255.255.255.0',
    ...['router', 'dns', 'ntpsrv'].map((option) => `option ${option} ${GATEWAY}`),
  ];
  layOut(folder, { texts: { 'dhcp.conf': `${settings.join('\n')}\n`, 'dhcp.leases': '' } });
  const server = [join(debian, 'usr/bin/busybox'), 'udhcpd', '-f', join(folder, 'dhcp.conf')];
  const child = spawn('setpriv', ['--pdeathsig=KILL', ...server], { stdio: ['ignore', 'ignore', 'inherit'] });
  await once(child, 'spawn');
  return () => void child.kill();
}
