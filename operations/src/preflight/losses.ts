import type { Settings } from '../runtime/contract.js';
import { acceptedBy, isAccepted, wayOutOfSilence, waysOut } from '../storage/acceptance.js';
import type { LastCopy } from '../storage/backend.js';
import { mayBeOnDataDisk } from '../storage/dataDisk.js';
import { describeCopy } from '../storage/guard.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';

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
  const expected = 'another copy of the data';
  const effect = 'data loss';
  const about = (copy: LastCopy): Pick<Finding, 'object' | 'found'> => ({
    object: describeCopy(copy),
    found: copy.why,
  });
  const refused = lost.filter((copy) => !isAccepted(copy, settings));
  const unconfirmed = refused.filter((copy) => isSilent && mayBeOnDataDisk(copy));
  const accepted = new Map<string, [LastCopy, ...LastCopy[]]>();
  for (const copy of lost.filter((one) => !refused.includes(one))) {
    const reason =
      isSilent && mayBeOnDataDisk(copy) ? 'accepted; it stays if it is on the data disk' : reasonOf(copy, settings);
    accepted.set(reason, [...(accepted.get(reason) ?? []), copy]);
  }
  return [
    ...refused.map((copy) => {
      const remedy = unconfirmed.includes(copy) ? wayOutOfSilence(unconfirmed) : waysOut([copy]);
      return blocker({ node, expected, remedy, effect, ...about(copy) });
    }),
    ...[...accepted].map(([remedy, copies]) => {
      const all = {
        object: `${copies.length} volumes`,
        found: `no other copy is known of ${copies.map(({ name }) => name).join(', ')}`,
      };
      return warning({ node, expected, remedy, effect, ...(copies.length === 1 ? about(copies[0]) : all) });
    }),
  ];
}

function reasonOf(copy: LastCopy, settings: Settings): string {
  const entry = acceptedBy(copy, settings);
  const reason = entry === undefined ? (copy.dispensable ?? '') : `accepted by ${entry}`;
  // The volume of a safe driver is not lost, and its claim must stay.
  const isSafe = copy.driver !== undefined && settings.safeDrivers?.includes(copy.driver) === true;
  return copy.afterLoss === undefined || isSafe ? reason : `${reason}; ${copy.afterLoss}`;
}
