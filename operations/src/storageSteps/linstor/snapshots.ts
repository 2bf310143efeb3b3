import { describe, type Linstor } from '../../clients/linstor/client.js';
import type { LinstorSnapshot } from '../../clients/linstor/types.js';
import { fenced } from '../../lease/rolloutLease.js';
import { listed, PreconditionFailed } from '../../runtime/errors.js';
import { ended } from '../../runtime/words.js';
import { batchOf } from '../../step/batch.js';
import type { Step } from '../../step/step.js';
import { LINSTOR } from '../../storage/linstor/linstor.js';
import { readView, type LinstorView } from '../../storage/linstor/placement.js';
import { unsettled } from '../../storage/linstor/rules.js';
import {
  COPIES_SNAPSHOTS,
  copyOf,
  DELETES_ONE_COPY,
  isAtLeast,
  isDamaged,
  isInTransit,
  lastSnapshots,
  OWN_CLUSTER,
  snapshotName,
  snapshotsOn,
  WAY_OUT_OF_DAMAGE,
  wasCopiedFrom,
  type SnapshotCopy,
} from '../../storage/linstor/snapshots.js';
import { holdSettings } from '../storageSettings.js';
import { errorsOf, waitForLinstor } from './guard.js';

/*
 * LINSTOR's own evacuation copies snapshots while the new replicas still synchronise. It aborts such a copy, and then deletes
 * the snapshot on all nodes. So the snapshots are copied first, while every replica is UpToDate, and the evacuation copies none.
 */

/** Gives each snapshot of the node another copy. @throws PreconditionFailed if one would be lost with the node. */
export async function copySnapshots(step: Step, linstor: Linstor, before: LinstorView): Promise<void> {
  const { name: node } = step.node;
  for (const name of snapshotsOn(before.snapshots, node).map(snapshotName)) {
    const view = await atRest(step, linstor);
    const snapshot = view.snapshots.find((one) => snapshotName(one) === name);
    if (!snapshot || wasCopiedFrom(snapshot, node)) continue;
    const copy = copyOf(view, snapshot, node, batchOf(step));
    const failure = typeof copy === 'string' ? copy : await send(step, linstor, view, [snapshot, copy]);
    if (failure === undefined) continue;
    if (lastSnapshots(view, node).includes(snapshot)) {
      const message = `The LINSTOR snapshot ${name} would be lost, because only ${node} has it, and ${ended(failure)}`;
      throw new PreconditionFailed({ message, remedy: { fix: 'remove the cause, or delete the snapshot' } });
    }
    step.report(`the snapshot ${name} will have one copy less, because ${failure}`);
  }
  if (before.snapshots.length > 0 && isAtLeast(before.restVersion, COPIES_SNAPSHOTS))
    await holdSettings(step, [{ system: LINSTOR, object: node, key: 'CopyAllSnapsOnEvacuate', away: 'false' }]);
}

/** @returns why LINSTOR has not begun; undefined after a complete copy. @throws PreconditionFailed after a broken one. */
async function send(
  step: Step,
  linstor: Linstor,
  { props }: LinstorView,
  [snapshot, copy]: [LinstorSnapshot, SnapshotCopy],
): Promise<string | undefined> {
  const name = snapshotName(snapshot);
  step.report(`copying the snapshot ${name} to ${copy.to}`);
  await fenced(step, () => linstor.addOwnRemote(OWN_CLUSTER, props['Cluster/LocalID'] ?? ''));
  const errors = errorsOf(await fenced(step, () => linstor.copySnapshot(OWN_CLUSTER, snapshot, copy)));
  const after = (await atRest(step, linstor)).snapshots.find((one) => snapshotName(one) === name);
  if (after && isDamaged(after)) {
    const message = `LINSTOR could not copy the snapshot ${name} to ${copy.to}.`;
    throw new PreconditionFailed({ message, remedy: { fix: WAY_OUT_OF_DAMAGE } });
  }
  if (!after) step.report(`the snapshot ${name} was deleted meanwhile, by its owner or after a failed copy`);
  return !after || wasCopiedFrom(after, copy.from) ? undefined : `LINSTOR did not copy it (${describe(errors)})`;
}

/** Deletes the node's copies of the snapshots that other nodes have. LINSTOR would list them even on an empty disk. */
export async function dropSnapshots(step: Step, linstor: Linstor): Promise<void> {
  const { name: node } = step.node;
  const view = await atRest(step, linstor);
  if (!isAtLeast(view.restVersion, DELETES_ONE_COPY)) return;
  const last = lastSnapshots(view, node);
  for (const snapshot of snapshotsOn(view.snapshots, node).filter((one) => !last.includes(one))) {
    const errors = errorsOf(await fenced(step, () => linstor.deleteSnapshotCopy(snapshot, node)));
    if (errors.length === 0) continue;
    const message = `LINSTOR did not delete the copy of the snapshot ${snapshotName(snapshot)} on ${node}: ${ended(describe(errors))}`;
    throw new PreconditionFailed({ message });
  }
}

/** Waits until neither a snapshot of the node nor a replica of their volumes is being copied. */
function atRest(step: Step, linstor: Linstor): Promise<LinstorView> {
  return waitForLinstor<LinstorView>(step, {
    failure: 'The snapshots were not copied',
    setting: 'linstor.evacuationTimeout',
    timeout: step.settings.linstorEvacuationTimeout,
    endsAfterCtrlC: true,
    look: async () => {
      const view = await readView(linstor);
      const own = snapshotsOn(view.snapshots, step.node.name);
      const replicas = view.resources.filter(({ name }) => own.some(({ resource_name: of }) => of === name));
      const busy = [...own.filter(isInTransit).map(snapshotName), ...unsettled(replicas, batchOf(step))];
      return busy.length === 0 ? { done: view } : { waiting: `LINSTOR still copies ${listed(busy, 3)}` };
    },
  });
}
