import type { Step } from '../step/step.js';
import { acceptedBy, isLossAccepted, lossNameOf, withIdsOfGoneVm } from '../storage/acceptance.js';
import type { LastCopy } from '../storage/backend.js';
import { sortLastCopies } from '../storage/dataDisk.js';
import { describeCopy, type StorageSnapshot } from '../storage/guard.js';
import { keptPlacesOf, keptSystems } from './keptStorage.js';
import { stepKeepsDisk } from './stepFate.js';
import { otherMembersOut, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { batchOf } from '../step/batch.js';
import { refusalsAbout, refuseBlockers } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { refuseLosses } from '../runtime/findings/loss.js';
import { isBound } from '../runtime/findings/lossNames.js';
import { named } from '../runtime/words.js';
import { lossFindings } from '../preflight/rules/storage/losses.js';

const refusal = refusalsAbout('storage');

/**
 * Data on the node's own disks is deleted with its VM, except that on a kept data disk.
 * @throws Refusal with every volume whose last copy would be lost, unless the stack file accepts that.
 */
export async function refuseLastCopies(step: Step, storage: StorageSnapshot): Promise<void> {
  const { settings, node } = step;
  const found = storage.lastCopies(node.name, await otherMembersOut(step));
  const copies = await asGivenUp(step, withIdsOfGoneVm(found, node.name, settings));
  const kept = stepKeepsDisk(step) && copies.length > 0;
  const sorted = kept ? sortLastCopies(copies, await keptPlacesOf(step)) : { lost: copies, waiting: [] };
  const lost = sorted.lost.filter((copy) => !isLossAccepted(copy, settings));
  if (lost.length > 0) {
    const isUnreachable = kept && !(await requireLease(step)).progress.dataDisk;
    refuseLosses(lossFindings(lost, node, settings, isUnreachable), settings);
  }
  await recordGivenUpMachine(step, sorted.lost);
  reportLosses(step, sorted.lost);
  if (sorted.waiting.length > 0)
    step.report(
      `these volumes are not available until the node is back: ${sorted.waiting.map(describeCopy).join('; ')}`,
      'routine',
    );
}

/** The node's next VM has the same volumes and directories, but empty. If that VM fails, its rollback needs no second consent. */
async function asGivenUp(step: Step, copies: LastCopy[]): Promise<LastCopy[]> {
  if (!step.settings.expendableVolumes?.some(isBound)) return copies;
  const { givenUpMachine: machine } = (await requireLease(step)).progress;
  if (machine === undefined) return copies;
  return copies.map((copy) => (isLossAccepted({ ...copy, machine }, step.settings) ? { ...copy, machine } : copy));
}

async function recordGivenUpMachine(step: Step, lost: readonly LastCopy[]): Promise<void> {
  const { machine } = lost.find((copy) => step.settings.expendableVolumes?.includes(lossNameOf(copy))) ?? {};
  if (machine !== undefined && (await requireLease(step)).progress.givenUpMachine === undefined)
    await recordProgress(step, { givenUpMachine: machine });
}

/**
 * Usually the evacuation has already moved everything. But a rollback after a failed join runs no evacuation, and
 * replicas may have been moved back to the node. @throws Refusal to keep them from being deleted.
 */
export async function assertEvacuated(step: Step, { systems, cluster }: StorageSnapshot): Promise<void> {
  const { name: node } = step.node;
  for (const system of systems) {
    if (!system.evacuation || (await keptSystems(step)).includes(system.name)) continue;
    // Several VMs are deleted at once: a faulty copy could then mean data loss. An offline node without copies cannot.
    const excused = [...batchOf(step), ...cluster.nodes.map(({ metadata }) => metadata.name)];
    const absence = { node, excused, away: batchOf(step), kept: false, begun: false };
    if (batchOf(step).length > 0) refuseBlockers(system.faults?.(absence) ?? []);
    const left = system.evacuation.left(node, step.settings);
    const which = 'finishes the join, after which the node can be evacuated and replaced';
    if (left.length > 0)
      throw refusal('last-copy', {
        ...aboutNode(node),
        message: `${node} still has a replica of ${named(left)}.`,
        remedy: { which },
      });
  }
}

function reportLosses({ settings: { expendableVolumes = [] }, report }: Step, copies: readonly LastCopy[]): void {
  const accepted = copies.filter((copy) => acceptedBy(copy, { expendableVolumes }) !== undefined);
  const others = copies.filter((copy) => !accepted.includes(copy) && copy.dispensable !== undefined);
  if (accepted.length > 0)
    report(
      `this data is lost with the VM, as rollout.expendableVolumes accepts: ${accepted.map(describeCopy).join('; ')}`,
    );
  if (others.length > 0) report(`this data is lost with the VM: ${others.map(describeCopy).join('; ')}`);
}
