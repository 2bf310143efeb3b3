import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { machines, type ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { findNodeVm } from '@prox-ops/operations/deletion/nodeVm';
import { ownerIn } from '../state/owner';
import { onError } from '@prox-ops/operations/runtime/errors';
import type { Stack } from '@pulumi/pulumi/automation';
import { proxmoxToken, talosAccess } from '../access/access';
import { type StackState, VM_TYPE } from '../state/state';
import { Blocked } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { clusterPorts } from '../access/ports';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';

export interface ProxmoxVms {
  proxmox: ProxmoxClient;
  vms: ProxmoxRow[];
}

/** Undefined if the state has no VMs, or if Proxmox does not answer: the steps that need it report that better. */
export async function readVms(stack: Stack, state: StackState): Promise<ProxmoxVms | undefined> {
  if (!state.resources().some(({ type }) => type === VM_TYPE)) return undefined;
  const { endpoint } = (await stackConfig(stack)).proxmox;
  if (endpoint === '')
    throw new Blocked(
      'The stack still has VMs or templates, which cannot be deleted without `proxmox` in the stack file. ' +
        `Keep that section until ${proxOps('roll')} has deleted them.`,
    );
  const proxmox = clusterPorts(stack).proxmox(endpoint, await proxmoxToken(stack));
  const vms = await machines(proxmox.writer).catch(onError([ProxmoxError], () => undefined));
  return vms && { proxmox, vms };
}

/**
 * The stack file may name another Proxmox, for example a new server. There, all VMs seem to be deleted: the run would create
 * them again, with the addresses of machines that still run. The same is true if a person restored a VM with another id, or if
 * its host left the Proxmox cluster, but still runs. @throws Blocked.
 */
export async function refuseOtherProxmox(stack: Stack, state: StackState, found: ProxmoxVms): Promise<void> {
  if (!state.hasCredentials()) return;
  const ask = async (address: string) =>
    clusterPorts(stack)
      .talos(await talosAccess(stack))
      .version(address);
  const nodes = state.joinedNodes();
  const own = found.vms.map(async (row) => {
    const node = nodes.find(({ vmId, name, vmName = name }) => vmId === row.vmid && vmName !== row.name);
    const vm =
      node && (await findNodeVm(found.proxmox, node, ownerIn(state)).catch(onError([ProxmoxError], () => row)));
    return node && !vm ? [] : [row];
  });
  const running = await runningElsewhere(nodes, (await Promise.all(own)).flat(), ask);
  if (running.length === 0) return;
  const missing = running.map(
    ({ name, vmId, address }) => `  VM ${vmId} (${name}), but its machine answers at ${address}`,
  );
  throw new Blocked(
    withNext(
      `These VMs are missing on ${found.proxmox.endpoint}.\n${missing.join('\n')}`,
      'if this is another Proxmox, correct proxmox.endpoint in the stack file. If a VM was restored with another id, restore it with its own. If its name and UUID were changed, change them back. If its host left the Proxmox cluster, shut that host down',
    ),
  );
}

/** Nodes without a VM whose machines answer. @param ask fails if no machine of this cluster has the address. */
export async function runningElsewhere(
  nodes: NodeTarget[],
  vms: { vmid: number }[],
  ask: (address: string) => Promise<unknown>,
): Promise<NodeTarget[]> {
  const exists = ({ vmId }: NodeTarget): boolean => vms.some(({ vmid }) => vmid === vmId);
  // Another node may have got the address of a deleted one.
  const addresses = nodes.filter(exists).map(({ address }) => address);
  const missing = nodes.filter((node) => !node.metal && !exists(node) && !addresses.includes(node.address));
  const answers = missing.map(({ address }) =>
    ask(address).then(
      () => true,
      (error: unknown) => error instanceof TalosError && !['unreachable', 'foreign'].includes(error.trouble),
    ),
  );
  const running = await Promise.all(answers);
  return missing.filter((_, index) => running[index]);
}
