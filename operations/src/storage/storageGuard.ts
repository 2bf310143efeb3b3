import { PreconditionFailed } from '../runtime/errors.js';
import type { Step } from '../lifecycle/step.js';
import { acceptedBy, isAccepted, wayOutOfSilence, waysOut } from './acceptance.js';
import type { LastCopy } from './backend.js';
import { mayBeOnDataDisk, sortLastCopies } from './dataDisk.js';
import { describeCopy, readStorage } from './guard.js';
import { keepsDataDisk, keptPaths } from './keptStorage.js';
import { otherMembersOut, requireLease } from '../lease/rolloutLease.js';

/**
 * Data on the node's own disks is deleted with its VM, except that on a kept data disk.
 * @throws PreconditionFailed with every volume whose last copy would be lost, unless the stack file accepts that.
 */
export async function refuseLastCopies(step: Step): Promise<void> {
  const { session, settings, node } = step;
  const [storage, away] = await Promise.all([readStorage(session.kubernetes), otherMembersOut(step)]);
  const copies = storage.lastCopies(node.name, away);
  const kept = keepsDataDisk(step) && copies.length > 0;
  const sorted = kept ? sortLastCopies(copies, await keptPaths(step)) : { lost: copies, waiting: [] };
  const lost = sorted.lost.filter((copy) => !isAccepted(copy, settings));
  if (lost.length === 0) {
    reportLosses(step, sorted.lost);
    if (sorted.waiting.length > 0)
      step.report(`not available until the node is back: ${sorted.waiting.map(describeCopy).join('; ')}`);
    return;
  }
  const isSilent = kept && !(await requireLease(step)).progress.dataDisk && lost.every(mayBeOnDataDisk);
  throw new PreconditionFailed(
    `another copy of every volume on ${node.name}, whose disks are deleted with its VM`,
    lost.map((copy) => `${describeCopy(copy)}: ${copy.why}`).join('; '),
    isSilent ? wayOutOfSilence(lost) : `npx prox-ops roll, after one of these: ${waysOut(lost)}`,
  );
}

function reportLosses({ settings: { expendableVolumes = [] }, report }: Step, copies: readonly LastCopy[]): void {
  const named = copies.filter((copy) => acceptedBy(copy, { expendableVolumes }) !== undefined);
  const others = copies.filter((copy) => !named.includes(copy) && copy.dispensable !== undefined);
  if (named.length > 0)
    report(`lost with the VM, as rollout.expendableVolumes accepts: ${named.map(describeCopy).join('; ')}`);
  if (others.length > 0) report(`lost with the VM: ${others.map(describeCopy).join('; ')}`);
}
