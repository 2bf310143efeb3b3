import { ORPHAN_STEP } from '@prox-ops/operations/lease/leaseDecision';
import { releaseOrphanLease, forgetOrphan } from '@prox-ops/operations/lifecycle/steps';
import { Refusal, StepError } from '@prox-ops/operations/runtime/findings/refusal';
import type { Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { clusterAccess, settingsOfSteps } from '../../engine/access/access';
import { CommandError, ExitCode, failAs } from '../../run/exit';
import { tryReadLease } from '../../rollout/common/lease';
import type { RunSession } from '../../run/session';
import { bytesText } from '../../run/format';
import { isSameLeftover, type Leftover, type FormerMachine, type DeletionTarget } from './leftover';
import { surveyLeftovers, type SurveyInput } from './survey';
import { requireDeletable } from '@prox-ops/operations/deletion/refusal';
import { NO_CONSENT } from '@prox-ops/operations/runtime/contract/consent';
import { ownerIn } from '../../engine/state/owner';
import { readState, type StackState } from '../../engine/state/state';
import { proxmoxOf } from '../../engine/access/clients';
import { type Progress, progressLine } from '@prox-ops/operations/runtime/contract/progress';

/** Kubernetes nodes are removed last, because their UUIDs prove that the other records belong to this stack. */
const LAST = 'Kubernetes node';

/** Deletes the listed orphans. Each is checked again right before it is deleted. */
export async function removeOrphans(surveyed: SurveyInput, listed: Leftover[], session: RunSession): Promise<ExitCode> {
  const ordered = [...listed.filter(({ kind }) => kind !== LAST), ...listed.filter(({ kind }) => kind === LAST)];
  for (const leftover of ordered) {
    if (session.signal.aborted) return ExitCode.interrupted;
    const state = await readState(surveyed.stack);
    const { leftovers } = await surveyLeftovers(surveyed, state, true);
    const now = leftovers.find((found) => isSameLeftover(found, leftover));
    if (!now?.target) throw noLongerOrphan(leftover, now?.evidence);
    await remove(surveyed, state, now.target, session);
    const { kind, name, where, size, evidence } = now;
    const what = `deleted ${name}${where === '' ? '' : ` on ${where}`}${size === undefined ? '' : ` (${bytesText(size)})`}`;
    session.log.progress(`${what}, ${kind}: ${evidence}`);
  }
  return ExitCode.ok;
}

/** It may have an owner now. It is not deleted, and neither are the following ones. */
function noLongerOrphan({ kind, name }: Leftover, why = 'it no longer exists, or has an owner now'): CommandError {
  return new CommandError(
    `The ${kind} ${name} was not deleted: ${why}. To list the leftovers again: ${proxOps('orphans')}`,
    ExitCode.outOfService,
  );
}

/** @throws CommandError. */
async function remove(
  surveyed: SurveyInput,
  state: StackState,
  target: DeletionTarget,
  session: RunSession,
): Promise<void> {
  if (target.kind === 'node') {
    // This takes the rollout lease, so that no other run changes the cluster.
    await forgetOrphan(await inputsOf(surveyed, target.machine), target, contextOf(session)).catch(unfinished);
    return;
  }
  const { writer: api } = await proxmoxOf(surveyed.stack, surveyed.config);
  if (target.kind === 'vm') {
    const witnesses = { api, owner: ownerIn(state) };
    const template = { kind: 'template', vmId: target.vmId, name: target.name } as const;
    await requireDeletable(template, witnesses, NO_CONSENT).catch(failAs([Refusal], ExitCode.outOfService));
  }
  // The unreferenced disks of a VM are not deleted, because another guest may use them. If not, the next survey lists them.
  const path =
    target.kind === 'vm'
      ? `qemu/${target.vmId}?purge=1`
      : `storage/${target.storage}/content/${encodeURIComponent(target.volid)}`;
  await api.task(target.host, 'DELETE', `/nodes/${target.host}/${path}`);
}

/** The machine whose removal was interrupted; undefined if there is none, or if the cluster does not answer. */
export async function interruptedRemoval(stack: Stack): Promise<FormerMachine | undefined> {
  const node = (await tryReadLease(stack))?.inProgress[0];
  return node?.step === ORPHAN_STEP ? { name: node.node, uuid: node.vm, address: '' } : undefined;
}

/** Releases the lease of an interrupted removal. All records of the machine must be removed. @throws CommandError. */
export async function finishRemoval(surveyed: SurveyInput, machine: FormerMachine, session: RunSession): Promise<void> {
  await releaseOrphanLease(await inputsOf(surveyed, machine), contextOf(session)).catch(unfinished);
  session.log.reconciled(`released the lease that an interrupted run held for ${machine.name}`);
}

const unfinished = failAs([StepError], ExitCode.outOfService);

/** Inputs for a machine that no host has, so it has no VM id. */
async function inputsOf({ stack, config }: SurveyInput, { name, uuid, address }: FormerMachine) {
  const access = await clusterAccess(stack, config);
  const settings = { ...settingsOfSteps(stack, config), linstorGuardEnabled: true };
  const node = { name, uuid, address, role: 'worker' as const, vmId: 0, host: '', satellite: false };
  return { node, access, settings };
}

function contextOf({ runId, holder, log, signal }: RunSession) {
  return { runId, holder, signal, report: (progress: Progress) => log.progress(progressLine(progress)) };
}
