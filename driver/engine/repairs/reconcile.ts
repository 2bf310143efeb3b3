import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { ForeignVmError, removeHalfMadeVm, vmExists, type HalfMadeVm } from '@prox-ops/operations/vm/halfMadeVm';
import type { Stack } from '@pulumi/pulumi/automation';
import { onError } from '@prox-ops/operations/runtime/errors';
import { counted } from '@prox-ops/operations/runtime/words';
import { Blocked, CommandError, messageOf, ExitCode, failAs } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import { halfMadeVms, proxmoxOf, refuseInUse, type HalfMade, vmAccess } from '../halfMade';
import { StackState, VM_TYPE, type StateResource } from '../state';
import { changeState } from '../stateChange';
import { valueAt } from '../../../config/reading/values';
import { proxmoxToken } from '../access';
import { type Deployment, plain } from '../deployment';
import { withTokenSince } from './credentials';
import { withToken } from './restored';
import { settleDiskCopies } from './diskCopies';
import { followMovedChart } from './movedChart';
import { followMovedVms } from './movedVms';
import { type ProxmoxVms, readVms, refuseOtherProxmox } from './otherProxmox';
import { clusterPorts } from '../ports';
import { restoreRefreshedVms } from './refreshedVms';

interface ReconcileOptions {
  stack: Stack;
  log: RunLog;
  signal?: AbortSignal;
  /** If there are half-made VMs, only return them: the user has not confirmed their removal yet. */
  keepHalfMade?: boolean;
  /** The whole cluster is about to be destroyed. */
  destroys?: boolean;
}

type Report = (what: string) => void;

/**
 * Makes the state match the machines after an interrupted run; every command that changes the cluster does so first. It
 * removes half-made VMs, notes VMs that were deleted, and clears the engine's pending operations. While another run
 * holds the stack's lock it waits; a lock whose owner is gone is cleared.
 * @returns half-made VMs that were kept. Then nothing else was corrected either.
 * @throws CommandError when a VM may not be ours.
 */
export async function reconcile(options: ReconcileOptions): Promise<HalfMade[]> {
  const { stack, signal, keepHalfMade = false, destroys = false } = options;
  const report: Report = options.log.reconciled;
  let kept: HalfMade[] = [];
  await changeState(stack, { report, signal }, async (exported) => {
    const moved = await followMovedChart(stack, exported);
    const found = await readVms(stack, new StackState(exported));
    const { resources = [] } = exported.deployment as Deployment['deployment'];
    const refreshed = restoreRefreshedVms(exported, report);
    const migrated = found !== undefined && (await followMovedVms(resources, found, report));
    const state = new StackState(exported);
    if (found) await refuseOtherProxmox(stack, state, found);
    const halfMade = await halfMadeVms(stack, state, { destroys });
    refuseInUse(halfMade);
    if (keepHalfMade && halfMade.length > 0) {
      kept = halfMade;
      // The CLI writes no pending operations, and without them these VMs would no longer be known as half made.
      return undefined;
    }
    for (const { urn, vm } of halfMade) await remove(stack, state, urn, vm, report);
    const spared = state.spareUnreferencedDisks();
    if (spared > 0)
      report(`corrected ${counted(spared, 'VM')} in the state, so that deleting a VM keeps disks that it does not use`);
    if (state.hadEarlierTypes) report('updated names in the state that an earlier release had written');
    const retried = state.forgetFailedCni();
    if (retried) report('the installation of a Helm chart failed before: the next update repeats it');
    if (moved) report('the Cilium chart was moved: its new path is recorded in the state');
    const lost = found ? await forgetLostHosts(state, found, report).catch(onError([ProxmoxError], () => 0)) : 0;
    const deleted = await noteDeletedVms(stack, state, report);
    const copied = found !== undefined && (await settleDiskCopies(exported, found, report));
    const cleared = state.pendingOperations().length;
    if (cleared > 0) report(`cleared ${counted(cleared, 'pending operation')} of a killed run`);
    const corrected =
      cleared + deleted + lost + spared + halfMade.length > 0 ||
      [retried, moved, refreshed, migrated, copied, state.hadEarlierTypes].includes(true);
    const renewed = found && (await withCurrentToken(stack, state.withoutPending() as Deployment));
    if (renewed) report('the new API token of Proxmox is recorded in the state');
    return renewed ?? (corrected ? state.withoutPending() : undefined);
  });
  return kept;
}

/** A node leaves with the token that it has in the state. Call it when Proxmox has accepted the current one. */
async function withCurrentToken(stack: Stack, state: Deployment): Promise<Deployment | undefined> {
  const current = await proxmoxToken(stack);
  const held = (state.deployment.resources ?? []).map(({ outputs }) =>
    valueAt(plain(outputs?.['access']), ['proxmoxToken']),
  );
  const old = [...new Set(held)].filter(
    (token): token is string => typeof token === 'string' && ![current, ''].includes(token),
  );
  if (old.length === 0) return undefined;
  return withTokenSince(
    old.reduce((all, token) => withToken(all, token, current), state),
    new Date(),
  );
}

async function remove(stack: Stack, state: StackState, urn: string, vm: HalfMadeVm, report: Report): Promise<void> {
  const removal = removeHalfMadeVm(vm, clusterPorts(stack).clock, proxmoxOf(stack, vm).writer);
  report(await removal.catch(failAs([ForeignVmError], ExitCode.blocked)));
  state.markDeleted(urn);
}

/**
 * Forgets what was on hosts that were removed from the Proxmox cluster: no request can delete it there. @returns how many
 * resources.
 */
async function forgetLostHosts(state: StackState, { proxmox, vms }: ProxmoxVms, report: Report): Promise<number> {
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
async function noteDeletedVms(stack: Stack, state: StackState, report: Report): Promise<number> {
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
