import type { Server } from 'node:https';
import { issue, type Authority, type Pem } from '../world/certificates.js';
import type { ProxmoxHost } from '../world/inventory.js';
import type { World } from '../world/world.js';
import { API } from './api.js';
import type { ProxmoxCluster } from './cluster.js';
import { listen } from './http/server.js';

export { ByHand, type HandMadeVm } from './by-hand.js';
export { ProxmoxCluster } from './cluster.js';
export type { ImageSource, ResolveImage } from './site.js';

export interface ProxmoxOptions {
  cluster: ProxmoxCluster;
  /** Issues a host's own certificate; or one certificate for all hosts' addresses. */
  tls: ((host: ProxmoxHost) => Promise<Pem>) | Pem;
  /** The authority that signed it, in PEM. */
  authority?: string;
  /** Each as USER@REALM!ID=UUID. */
  tokens: string[];
}

/** A host's pve-ssl.pem, which is valid for no other member's name or address. */
export function hostCertificate(authority: Authority, { name, address }: ProxmoxHost): Promise<Pem> {
  return issue(authority, { commonName: name, dns: ['localhost', name], ips: ['127.0.0.1', address] });
}

/**
 * Serves the cluster's HTTPS API on every host's address. Each host answers for the whole cluster.
 * @throws Error naming the address when one is in use; no server is left running then.
 */
export async function startProxmox(
  world: World,
  { cluster, tls, authority, tokens }: ProxmoxOptions,
): Promise<{ close(): Promise<void> }> {
  if (authority !== undefined) cluster.site.authority = authority;
  const api = {
    site: cluster.site,
    router: API,
    tokens: cluster.site.tokens,
  };
  for (const token of tokens) cluster.site.tokens.add(token);
  const servers: Server[] = [];
  try {
    for (const host of world.inventory.hosts)
      servers.push(await listen(api, host, typeof tls === 'function' ? await tls(host) : tls));
  } catch (error) {
    await closeAll(servers);
    throw error;
  }
  return { close: () => closeAll(servers) };
}

async function closeAll(servers: Server[]): Promise<void> {
  const closed = servers.map((server) => new Promise<void>((resolve) => server.close(() => resolve())));
  // Idle connections, and requests that a fault leaves unanswered, would keep the server open.
  for (const server of servers) server.closeAllConnections();
  await Promise.all(closed);
}
