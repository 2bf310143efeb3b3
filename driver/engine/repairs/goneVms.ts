import { onError } from '@prox-ops/operations/runtime/errors';
import { counted } from '@prox-ops/operations/runtime/words';
import { vmExists } from '@prox-ops/operations/vm/halfMadeVm';
import type { Stack } from '@pulumi/pulumi/automation';
import { Blocked, CommandError, messageOf } from '../../run/exit';
import { proxmoxOf, vmAccess } from '../halfMade';
import { type StackState, type StateResource, VM_TYPE } from '../state';
import type { ProxmoxVms } from './otherProxmox';

type Report = (what: string) => void;

/**
 * Forgets what was on hosts that were removed from the Proxmox cluster: no request can delete it there. @returns how many
 * resources.
 */
export async function forgetLostHosts(
  state: StackState,
  { proxmox, vms }: ProxmoxVms,
  report: Report,
): Promise<number> {
  const hosts = await Promise.all(
    state.hosts().map(async (host) => {
      // Without a connection to the cluster, Proxmox lists only the host that answers, but still the VMs of all.
      const hasVms = vms.some(({ node }) => node === host);
      return !hasVms && (await proxmox.hostState(host)) === 'removed' ? [host] : [];
    }),
  );
  const lost = hosts.flat();
  const vmIds = vms.map(({ vmid }) => vmid);
  const { length } = state.forgetHosts(lost, vmIds);
  if (length > 0)
    report(`${lost.join(', ')} left the Proxmox cluster, so the state forgets ${counted(length, 'resource')} there`);
  return length;
}

/** Notes VMs and templates that were deleted without the state knowing. @returns how many. */
export async function noteDeletedVms(stack: Stack, state: StackState, report: Report): Promise<number> {
  const deleting = state
    .pendingOperations()
    .filter(({ type, resource }) => type === 'deleting' && resource.type === VM_TYPE)
    .map(({ resource: { urn, inputs = {} } }) => ({ urn, inputs }));
  let deleted = 0;
  for (const vm of [...deleting, ...state.unguardedVms()])
    if (state.exists(vm.urn) && (await noteIfDeleted(stack, state, vm, report))) deleted += 1;
  // A template on a host that is offline must not block nodes on other hosts.
  const falseIfNoAnswer = onError([CommandError], () => false);
  // In parallel: several templates on a host that does not answer cost one timeout.
  const templates = state.templates().map((vm) => noteIfDeleted(stack, state, vm, report).catch(falseIfNoAnswer));
  return deleted + (await Promise.all(templates)).filter(Boolean).length;
}

/**
 * Proxmox finishes a delete even when the run that asked for it was killed, and the provider cannot delete a VM that no
 * longer exists. So the state must know that it is gone.
 * @returns whether it is gone. @throws CommandError when Proxmox does not answer.
 */
async function noteIfDeleted(
  stack: Stack,
  state: StackState,
  { urn, inputs }: Pick<StateResource, 'urn' | 'inputs'>,
  report: Report,
): Promise<boolean> {
  const vm = await vmAccess(stack, inputs);
  const exists = await vmExists(vm, proxmoxOf(stack, vm)).catch((error: unknown) => {
    const question = `Proxmox cannot show whether VM ${vm.vmId} (${vm.name}) still exists`;
    const why = messageOf(error);
    throw new Blocked(`${question}: ${why}. Nothing was changed.`);
  });
  if (exists) return false;
  state.markDeleted(urn);
  report(`VM ${vm.vmId} (${vm.name}) no longer exists: recorded in the state`);
  return true;
}
