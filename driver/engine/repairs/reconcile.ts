import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import type { Stack } from '@pulumi/pulumi/automation';
import { onError } from '@prox-ops/operations/runtime/errors';
import { counted } from '@prox-ops/operations/runtime/words';
import type { RunLog } from '../../run/runLog';
import {
  findInterruptedCreations,
  refuseInUse,
  removeInterruptedVm,
  type InterruptedCreation,
} from '../vms/interruptedCreations';
import { StackState } from '../state/state';
import { changeState } from '../state/stateChange';
import type { Deployment } from '../state/deployment';
import { withCurrentToken } from './proxmoxToken';
import { noteBegunTemplates } from './begunTemplates';
import { settleDiskCopies } from './diskCopies';
import { forgetLostHosts, noteDeletedVms } from './goneVms';
import { followMovedDisks } from './movedDisks';
import { followMovedVms, followOldTemplates } from './movedVms';
import { type ProxmoxVms, readVms, refuseOtherProxmox } from './otherProxmox';
import { forgetPromisedVolumes } from './ownedDisks';
import type { ConfirmedDeletions } from '@prox-ops/operations/runtime/contract/consent';
import { armGuards } from './guards';
import { restoreRefreshedVms } from './refreshedVms';
import { followEndpoint } from './endpoint';

interface ReconcileOptions {
  stack: Stack;
  log: RunLog;
  signal?: AbortSignal;
  /** If the creation of VMs was interrupted, only return them: the user has not confirmed their removal yet. */
  keepInterruptedVms?: boolean;
  /** The ids of the only templates whose interrupted creation concerns this run. The others are left to a later one. Default: all. */
  neededTemplates?: number[] | undefined;
  /** Set if the whole cluster is about to be destroyed: the deletions that the user has confirmed for that. */
  teardown?: ConfirmedDeletions;
}

type Report = (what: string) => void;

interface Context {
  stack: Stack;
  exported: Deployment;
  /** A view of `exported`. */
  state: StackState;
  /** Undefined if Proxmox was not read. */
  found: ProxmoxVms | undefined;
  report: Report;
}

/** Whether the state was edited, or in how many places. */
type Edited = boolean | number | undefined;

interface Correction {
  make: (context: Context) => Edited | Promise<Edited>;
  /** For a correction that does not call `report`. */
  says?: (count: number) => string;
}

/** These edit `exported`. They come first, because the search for interrupted creations needs each VM's place. */
const OF_PLACES: Correction[] = [
  {
    make: ({ exported, found }) => found && followEndpoint(exported.deployment.resources ?? [], found.proxmox.endpoint),
    says: () => 'another endpoint of Proxmox is recorded in the state',
  },
  { make: ({ exported, report }) => restoreRefreshedVms(exported, report) },
  {
    make: ({ exported, found, report }) => found && followMovedVms(exported.deployment.resources ?? [], found, report),
  },
  {
    make: ({ stack, exported, found, report }) =>
      found && followOldTemplates(stack, exported.deployment.resources ?? [], found, report),
  },
  {
    make: ({ exported, found }) => found && forgetPromisedVolumes(exported.deployment.resources ?? [], found),
    says: (count) => `corrected ${counted(count, 'data disk')} in the state after a replacement that has stopped`,
  },
  {
    make: ({ exported, found, report }) =>
      found && followMovedDisks(exported.deployment.resources ?? [], found, report),
  },
];

/** In their order. */
const CORRECTIONS: Correction[] = [
  {
    make: ({ state }) => state.forgetFailedCni(),
    says: () => 'the installation of a Helm chart failed before: the next update repeats it',
  },
  {
    make: ({ state, found, report }) =>
      found && forgetLostHosts(state, found, report).catch(onError([ProxmoxError], () => 0)),
  },
  { make: ({ stack, state, report }) => noteDeletedVms(stack, state, report) },
  { make: ({ exported, found, report }) => found && settleDiskCopies(exported, found, report) },
  { make: ({ state }) => armGuards(state) },
  {
    // Every write of the state leaves them out.
    make: ({ state }) => state.pendingOperations().length,
    says: (count) => `cleared ${counted(count, 'pending operation')} of a killed run`,
  },
];

/** @returns how many edits they have made. */
async function correct(corrections: Correction[], context: Context): Promise<number> {
  let edits = 0;
  for (const { make, says } of corrections) {
    const count = Number((await make(context)) ?? 0);
    if (count > 0 && says) context.report(says(count));
    edits += count;
  }
  return edits;
}

/**
 * Makes the state match the machines after an interrupted run; every command that changes the cluster does so first. It
 * removes VMs whose creation was interrupted, notes VMs that were deleted, and clears the engine's pending operations.
 * While another run holds the stack's lock it waits; a lock whose owner is gone is cleared.
 * @returns the interrupted creations whose VMs were kept. Then nothing else was corrected either.
 * @throws CommandError when a VM may not be ours.
 */
export async function reconcile(options: ReconcileOptions): Promise<InterruptedCreation[]> {
  const { stack, signal, keepInterruptedVms = false, neededTemplates, teardown } = options;
  const report: Report = options.log.reconciled;
  let kept: InterruptedCreation[] = [];
  await changeState(stack, { report, signal }, async (exported) => {
    const written = new StackState(exported);
    const found = await readVms(stack, written);
    const context = { stack, exported, state: written, found, report };
    const placed = await correct(OF_PLACES, context);
    const state = new StackState(exported);
    if (found) await refuseOtherProxmox(stack, state, found);
    const interruptedVms = await findInterruptedCreations(stack, state, {
      teardown,
      neededTemplates,
      ...(found && { rows: found.vms }),
    });
    refuseInUse(interruptedVms);
    if (keepInterruptedVms && interruptedVms.length > 0) {
      kept = interruptedVms;
      // The CLI writes no pending operations, and without them no run would know that the creation of these VMs was
      // interrupted.
      return undefined;
    }
    for (const one of interruptedVms) {
      report(await removeInterruptedVm(stack, state, one));
      if (one.urn !== undefined) state.markDeleted(one.urn);
    }
    const corrected = placed + interruptedVms.length + (await correct(CORRECTIONS, { ...context, state })) > 0;
    noteBegunTemplates(exported, neededTemplates);
    const renewed = await withCurrentToken(stack, state.withoutPending() as Deployment);
    if (renewed) report('the new API token of Proxmox is recorded in the state');
    return renewed ?? (corrected ? state.withoutPending() : undefined);
  });
  return kept;
}
