import { partition } from 'es-toolkit/array/partition';
import type { Settings } from '../../../runtime/contract/contract.js';
import { acceptedBy, isLossAccepted, lossNameOf, withIdsOfGoneVm } from '../../../storage/acceptance.js';
import type { LastCopy } from '../../../storage/backend.js';
import { mayBeOnDataDisk } from '../../../storage/dataDisk.js';
import { describeCopy, copyName } from '../../../storage/guard.js';
import { findingsAbout, type Finding, type WayOut } from '../../../runtime/findings/finding.js';
import { ended, named, sentence } from '../../../runtime/words.js';
import { howToAcceptLoss } from '../../../runtime/findings/loss.js';
import { entriesNamed } from '../../../runtime/findings/lossNames.js';
import { person, withText } from '../../../runtime/findings/ways.js';
import { howToRestoreDisk } from '../../../runtime/findings/destructive.js';

const { blocker, warning } = findingsAbout('storage');

/**
 * A blocker for each last copy that is deleted with the VM, and one warning for all that are accepted for the same reason.
 * @param isUnreachable the node keeps its data disk, but its machine has not reported what is on it.
 */
export function lossFindings(
  lost: readonly LastCopy[],
  { name: node, metal }: { name: string; metal?: unknown },
  settings: Settings,
  isUnreachable: boolean,
): Finding[] {
  const machine = `the ${metal ? 'disks' : 'VM'} of ${node}`;
  const isGone = settings.goneNodes?.includes(node) === true;
  const [accepted, refused] = partition(
    withIdsOfGoneVm(lost, node, settings),
    (copy) => isLossAccepted(copy, settings) || (isGone && isDaemonDirectory(copy)),
  );
  const isUnconfirmed = (copy: LastCopy): boolean => isUnreachable && mayBeOnDataDisk(copy);
  const byReason = Map.groupBy(accepted, (copy) =>
    isUnconfirmed(copy) ? 'this is accepted; it stays if it is on the data disk' : reasonOf(copy, settings),
  );
  return [
    ...refused.map((copy) => {
      const words = isGone ? ofGoneCopy(copy, node) : ofCopy(copy, machine, isUnconfirmed(copy));
      // The stack file has no name for a LINSTOR resource without a PersistentVolume.
      const isNameable = !copy.wholeSystem && !copy.mustBeDeleted && /[/:]/.test(copy.name);
      return blocker('last-copy', {
        node,
        ...words,
        object: describeCopy(copy),
        ...(isNameable && { lost: [lossNameOf(copy)] }),
        ...(copy.wholeSystem && { next: withWholeSystemLine(words.next, copy, settings) }),
      });
    }),
    ...[...byReason].map(([reason, copies]) => {
      const only = copies.length === 1 ? copies[0] : undefined;
      const names = copies.map(({ name }) => name);
      const what = only ? copyName(only) : `The ${copies.length} volumes ${named(names, Infinity)}`;
      const isSure = copies.every((copy) => copy.place !== 'unknown' && !isUnconfirmed(copy));
      const fate = isGone ? `${only ? 'was' : 'were'} lost` : `${isSure ? 'will' : 'may'} be deleted`;
      const message = `${what} ${fate} with ${machine}, and no other copy is known.`;
      const object = only ? describeCopy(only) : `${copies.length} volumes`;
      return warning('last-copy-accepted', {
        node,
        object,
        message,
        next: person(sentence(reason)),
        ...(copies.some(({ dispensable }) => dispensable === undefined) && { effect: 'data loss' }),
      });
    }),
  ];
}

/** The line that gives up many volumes is only for an owner who has already written their name. */
function withWholeSystemLine(next: WayOut, copy: LastCopy, { expendableVolumes = [] }: Settings): WayOut {
  const isNamed = entriesNamed(copy.name, expendableVolumes).length > 0;
  return isNamed ? withText(next, howToAcceptLoss([lossNameOf(copy)], expendableVolumes)) : next;
}

/** It was lost with a system disk that is gone, and its DaemonSet starts on any new node with an empty directory. */
function isDaemonDirectory(copy: LastCopy): boolean {
  const isOfDaemons = copy.usedBy.every((workload) => workload.startsWith('DaemonSet '));
  return copy.object.startsWith('hostPath ') && isOfDaemons && !mayBeOnDataDisk(copy);
}

const UNCONFIRMED =
  'Its machine does not answer, so it cannot confirm that the directory is on its data disk. If it is on a user volume of ' +
  'that disk, nothing is lost. Then replace only this node.';

function ofCopy(copy: LastCopy, machine: string, isUnconfirmed: boolean): { message: string; next: WayOut } {
  const next = isUnconfirmed ? person(UNCONFIRMED) : copy.next;
  const loss = copy.place === 'unknown' || isUnconfirmed ? 'may' : 'would';
  return { message: `${copyName(copy)} ${loss} be lost with ${machine}, because ${ended(copy.why)}`, next };
}

/** Nothing is deleted any more, but its application would start on an empty disk, and a backup may still have the data. */
function ofGoneCopy(copy: LastCopy, node: string): { message: string; next: WayOut } {
  const restore =
    mayBeOnDataDisk(copy) || copy.place === 'device'
      ? howToRestoreDisk({ node, is: 'data disk gone' })
      : `If Proxmox has a backup of the VM of ${node}, restore it with its own id.`;
  return {
    message: `${copyName(copy)} would be missing on the new VM of ${node}, because its only copy was on a disk that is gone.`,
    next: person(restore),
  };
}

function reasonOf(copy: LastCopy, settings: Settings): string {
  const entry = acceptedBy(copy, settings);
  const reason =
    entry === undefined
      ? (copy.dispensable ?? 'its pod starts with an empty directory')
      : `this is accepted by ${entry}`;
  // The volume of a safe driver is not lost, and its claim must stay.
  const isSafe = copy.driver !== undefined && settings.safeDrivers?.includes(copy.driver) === true;
  return copy.afterLoss === undefined || isSafe ? reason : `${reason}; ${copy.afterLoss}`;
}
