import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { StackConfig } from '../../../config/schema';
import { CommandError } from '../../run/exit';
import type { ReadableStack } from '../state/directRead';
import { placeOf } from '../../../config/nodes/placement';
import { valueAt } from '../../../config/reading/values';
import { lastVm } from './appliedVm';
import type { StackState } from '../state/state';
import { proxmoxOf } from '../access/clients';

/**
 * Shows the policies on which hosts no control plane can be placed any more. Proxmox is asked only if control planes share a
 * host while another one has no node. Without an answer, all hosts count.
 */
export async function removedHostsIn(stack: ReadableStack, config: StackConfig | undefined): Promise<RunContext> {
  const nodes = Object.values(config?.nodes ?? {}).filter(({ metal }) => !metal);
  const used = nodes.filter(({ role }) => role === 'controlplane').map(({ host }) => host);
  const empty = config?.proxmox.hosts.filter(({ name }) => !nodes.some(({ host }) => host === name)) ?? [];
  if (!config || empty.length === 0 || new Set(used).size === used.length) return {};
  const ask = async (): Promise<RunContext> => {
    const proxmox = await proxmoxOf(stack, config);
    const states = await Promise.all(empty.map(({ name }) => proxmox.hostState(name)));
    const removedHosts = empty.filter((_, index) => states[index] === 'removed').map(({ name }) => name);
    return { found: { removedHosts } };
  };
  return ask().catch(onError([ProxmoxError, CommandError], () => ({})));
}

/** Marks the nodes that get another host, and keep their VM id and their storage. */
export function leftDrivesIn(state: StackState, config: StackConfig | undefined): RunContext {
  const moved = state.builtNodes().filter(({ name, host, vmId }) => {
    const node = config?.nodes[name];
    if (!config || !node || node.host === host || node.vmId !== vmId) return false;
    const { initialization, disks } = lastVm(state, name);
    // Of a VM that it has forgotten, the state has only the disks. The drive was created next to the first one.
    const storage = valueAt(initialization ?? [disks].flat()[0], ['datastoreId']);
    // A host may have its own storage, and the state of an earlier release does not have that of a VM that is gone.
    return (storage ?? placeOf(config, { ...node, host }, 'storage')) === placeOf(config, node, 'storage');
  });
  return moved.length > 0
    ? { nodes: Object.fromEntries(moved.map(({ name }) => [name, { found: { hadDrive: true } }])) }
    : {};
}
