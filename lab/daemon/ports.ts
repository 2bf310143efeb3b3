import { once } from 'node:events';
import { createServer } from 'node:net';
import type { Inventory } from '../world/inventory.js';
import type { LabNetwork } from '../world/network.js';
import { EXIT, LabError } from './errors.js';
import { whoListens } from './port-owner.js';

interface Endpoint {
  what: string;
  address: string;
  port: number;
}

/**
 * Checks that the ports of the lab are free.
 * @throws LabError listing each port in use and the process that uses it.
 */
export async function checkPorts(network: LabNetwork, inventory: Inventory): Promise<void> {
  const { control, ports } = network;
  const endpoints: Endpoint[] = [
    { what: 'lab control API', address: control, port: ports.lab },
    { what: 'LINSTOR', address: control, port: ports.linstor },
    { what: 'cluster ingress', address: control, port: ports.ingress },
    { what: 'image factory', address: control, port: ports.imageFactory },
    ...inventory.hosts.map(({ name, address }) => ({ what: `Proxmox ${name}`, address, port: ports.proxmox })),
  ];
  const inUse = new Map<string, string[]>();
  for (const { what, address, port } of endpoints) {
    const user = await userOf(address, port);
    if (user !== undefined) inUse.set(user, [...(inUse.get(user) ?? []), `${address}:${port} (${what})`]);
  }
  if (inUse.size === 0) return;
  const found = [...inUse].map(([user, list]) => `${user} uses ${list.join(', ')}`);
  throw new LabError(
    `ports on 127.${network.base}.0.0/16 are in use: ${found.join('; ')}. ` +
      'Stop what uses them (it may be another lab), or choose another network with --base',
    EXIT.occupied,
  );
}

/** The process that listens there, if any. */
async function userOf(address: string, port: number): Promise<string | undefined> {
  const server = createServer();
  try {
    await once(server.listen({ host: address, port, exclusive: true }), 'listening');
    await new Promise((resolve) => server.close(resolve));
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== 'EADDRINUSE') throw error;
    return whoListens(address, port);
  }
}
