import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { RunContext } from '@prox-ops/operations/runtime/runContext';
import type { StackConfig } from '../../config/schema';
import { CommandError } from '../run/exit';
import { proxmoxToken } from './access';
import type { ReadableStack } from './directRead';
import { clusterPorts } from './ports';

/**
 * Tells the policies on which hosts no control plane can be placed any more. Proxmox is asked only if control planes share a
 * host while another one has no node. Without an answer, all hosts count.
 */
export async function removedHostsIn(stack: ReadableStack, config: StackConfig | undefined): Promise<RunContext> {
  const nodes = Object.values(config?.nodes ?? {}).filter(({ metal }) => !metal);
  const used = nodes.filter(({ role }) => role === 'controlplane').map(({ host }) => host);
  const empty = config?.proxmox.hosts.filter(({ name }) => !nodes.some(({ host }) => host === name)) ?? [];
  if (!config || empty.length === 0 || new Set(used).size === used.length) return {};
  const ask = async (): Promise<RunContext> => {
    const proxmox = clusterPorts(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack));
    const states = await Promise.all(empty.map(({ name }) => proxmox.hostState(name)));
    return { removedHosts: empty.filter((_, index) => states[index] === 'removed').map(({ name }) => name) };
  };
  return ask().catch(onError([ProxmoxError, CommandError], () => ({})));
}
