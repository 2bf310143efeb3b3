import { readAccess, type TokenAccess } from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import { realClients } from '../engine/access/ports';

/** @throws ProxmoxError when Proxmox does not answer. */
export function readTokenAccess(endpoint: string, token: string, vmIds: number[]): Promise<TokenAccess> {
  return readAccess(realClients.proxmox(endpoint, token), token, vmIds);
}
