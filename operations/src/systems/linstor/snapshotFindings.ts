import type { LinstorSnapshot } from './client/types.js';
import { findingsAbout, type Finding, type FindingOrList } from '../../runtime/findings/finding.js';
import { boundName, withoutId } from '../../runtime/findings/lossNames.js';
import { named } from '../../runtime/words.js';
import { person } from '../../runtime/findings/ways.js';
import type { AcceptanceSettings } from '../../storage/acceptance.js';
import type { LinstorView } from './placement.js';
import { isAmongNames } from './rules.js';
import {
  copyOf,
  isDamaged,
  isDeleted,
  lastSnapshots,
  snapshotName,
  snapshotsOn,
  WAY_OUT_OF_DAMAGE,
} from './snapshots.js';

/*
 * When a copy fails, LINSTOR deletes the snapshot on all nodes. So the owner names each snapshot that may be copied, and no
 * pattern counts. That list also remembers a loss, through any kill or abort: while it names a snapshot that is gone,
 * no other one is copied.
 */

const { blocker, warning } = findingsAbout('storage');

const CONSENT = 'snapshot:';

/** Its entry in `rollout.expendableVolumes`. */
function consentFor(snapshot: LinstorSnapshot): string {
  return boundName(`${CONSENT}${snapshotName(snapshot)}`, snapshot.uuid);
}

/** The snapshots as they will be when these nodes were evacuated. */
export function withoutSnapshotsOn(view: LinstorView, evacuated: readonly string[]): LinstorView {
  const snapshots = view.snapshots.map((snapshot) => ({
    ...snapshot,
    snapshots: (snapshot.snapshots ?? []).filter(({ node_name: holder }) => !isAmongNames(holder, evacuated)),
  }));
  return { ...view, snapshots };
}

/** What the evacuation of a node does to its snapshots. @param apart nodes that leave at the same time. */
export function snapshotFindings(
  view: LinstorView,
  node: string,
  { expendableVolumes = [] }: AcceptanceSettings,
  apart: readonly string[],
): Finding[] {
  const last = lastSnapshots(view, node, apart);
  const copied = last.filter((snapshot) => typeof copyOf(view, snapshot, node, apart) !== 'string');
  const unasked = copied.filter((snapshot) => !expendableVolumes.includes(consentFor(snapshot)));
  const existing = view.snapshots.filter((snapshot) => !isDeleted(snapshot)).map(consentFor);
  const exists = (entry: string): boolean => existing.some((name) => [name, withoutId(name)].includes(entry));
  const gone = expendableVolumes.filter((entry) => entry.startsWith(CONSENT) && !exists(entry));
  const others = snapshotsOn(view.snapshots, node).filter((snapshot) => !unasked.includes(snapshot));
  return [
    afterLoss(gone, copied.length > 0),
    withoutConsent(unasked, node),
    others.map((one) => (last.includes(one) ? lastCopy(view, one, node, apart) : spareCopy(one, node))),
  ].flat();
}

function afterLoss(entries: string[], copiesMore: boolean): FindingOrList {
  if (entries.length === 0) return [];
  const names = named(entries.map((entry) => withoutId(entry).slice(CONSENT.length)));
  return (copiesMore ? blocker : warning)('linstor-snapshot-gone', {
    object: 'LINSTOR snapshots',
    message: `No further snapshot is copied, because LINSTOR no longer has ${names}. A failed copy may be the reason.`,
    next: person(
      `Look for the cause with "linstor error-reports list". Then remove from rollout.expendableVolumes: ${entries.join(', ')}`,
    ),
  });
}

function withoutConsent(snapshots: LinstorSnapshot[], node: string): FindingOrList {
  if (snapshots.length === 0) return [];
  const names = named(snapshots.map(snapshotName));
  return blocker('linstor-snapshot-at-risk', {
    node,
    object: `LINSTOR snapshot ${names}`,
    message: `When ${node} leaves, it has the last copy of ${names}. LINSTOR can copy a snapshot to another node, but deletes it on all nodes if that fails.`,
    next: person(
      `Back up the snapshots that you need, and delete the others.\nTo accept the risk, add --set rollout.expendableVolumes=${snapshots.map(consentFor).join(',')}`,
    ),
  });
}

function lastCopy(view: LinstorView, snapshot: LinstorSnapshot, node: string, apart: readonly string[]): Finding {
  const object = `LINSTOR snapshot ${snapshotName(snapshot)}`;
  const copy = copyOf(view, snapshot, node, apart);
  const isLost = typeof copy === 'string';
  const wayOut = isDamaged(snapshot) ? `${WAY_OUT_OF_DAMAGE}.` : 'Remove the cause, or delete the snapshot.';
  return (isLost ? blocker : warning)('linstor-only-snapshot', {
    node,
    object,
    message: isLost
      ? `The ${object} would be lost, because ${node} has its last known copy when it leaves, and ${copy}.`
      : `The ${object} will be copied from ${node} to another node. If that fails, the snapshot is lost, as rollout.expendableVolumes accepts.`,
    next: person(isLost ? wayOut : 'Consider a backup first.'),
  });
}

function spareCopy(snapshot: LinstorSnapshot, node: string): Finding {
  const object = `LINSTOR snapshot ${snapshotName(snapshot)}`;
  return warning('linstor-snapshot-moves', {
    node,
    object,
    message: `The ${object} will lose its copy on ${node}. It stays on another node.`,
    next: person('Consider a backup first.'),
  });
}
