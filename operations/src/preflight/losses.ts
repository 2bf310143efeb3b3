import type { Settings } from '../runtime/contract.js';
import { acceptedBy, isAccepted, wayOutOfSilence, waysOut } from '../storage/acceptance.js';
import type { LastCopy } from '../storage/backend.js';
import { mayBeOnDataDisk } from '../storage/dataDisk.js';
import { describeCopy, copyName } from '../storage/guard.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';
import { ended, named } from '../runtime/words.js';

const { blocker, warning } = findingsAbout('storage');

/**
 * A blocker for each last copy that is deleted with the VM, and one warning for all that are accepted for the same reason.
 * @param isSilent the node keeps its data disk, but its machine has not reported what is on it.
 */
export function lossFindings(
  lost: readonly LastCopy[],
  node: string,
  settings: Settings,
  isSilent: boolean,
): Finding[] {
  const effect = 'data loss';
  const refused = lost.filter((copy) => !isAccepted(copy, settings));
  const unconfirmed = refused.filter((copy) => isSilent && mayBeOnDataDisk(copy));
  const accepted = new Map<string, [LastCopy, ...LastCopy[]]>();
  for (const copy of lost.filter((one) => !refused.includes(one))) {
    const reason =
      isSilent && mayBeOnDataDisk(copy)
        ? 'this is accepted; it stays if it is on the data disk'
        : reasonOf(copy, settings);
    accepted.set(reason, [...(accepted.get(reason) ?? []), copy]);
  }
  return [
    ...refused.map((copy) => {
      const remedy = unconfirmed.includes(copy) ? wayOutOfSilence(unconfirmed) : waysOut([copy]);
      const loss = copy.place === 'unknown' || unconfirmed.includes(copy) ? 'may' : 'would';
      const message = `${copyName(copy)} ${loss} be lost with the VM of ${node}, because ${ended(copy.why)}`;
      return blocker('last-copy', { node, message, remedy, effect, object: describeCopy(copy) });
    }),
    ...[...accepted].map(([remedy, copies]) => {
      const names = `The ${copies.length} volumes ${named(
        copies.map(({ name }) => name),
        Infinity,
      )}`;
      const what = copies.length === 1 ? copyName(copies[0]) : names;
      const isSure = copies.every((copy) => copy.place !== 'unknown' && !(isSilent && mayBeOnDataDisk(copy)));
      const message = `${what} ${isSure ? 'will' : 'may'} be deleted with the VM of ${node}, and no other copy is known.`;
      const object = copies.length === 1 ? describeCopy(copies[0]) : `${copies.length} volumes`;
      return warning('last-copy-accepted', { node, object, message, remedy, effect });
    }),
  ];
}

function reasonOf(copy: LastCopy, settings: Settings): string {
  const entry = acceptedBy(copy, settings);
  const reason = entry === undefined ? (copy.dispensable ?? '') : `this is accepted by ${entry}`;
  // The volume of a safe driver is not lost, and its claim must stay.
  const isSafe = copy.driver !== undefined && settings.safeDrivers?.includes(copy.driver) === true;
  return copy.afterLoss === undefined || isSafe ? reason : `${reason}; ${copy.afterLoss}`;
}
