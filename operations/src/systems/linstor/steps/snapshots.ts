import { answerText, type Linstor } from '../client/client.js';
import type { LinstorSnapshot } from '../client/types.js';
import { fenced } from '../../../lease/rolloutLease.js';
import { listed } from '../../../runtime/errors.js';
import { ended } from '../../../runtime/words.js';
import { batchOf } from '../../../step/batch.js';
import type { Step } from '../../../step/step.js';
import { LINSTOR } from '../linstor.js';
import { readView, type LinstorView } from '../placement.js';
import { unsettled } from '../rules.js';
import {
  COPIES_SNAPSHOTS,
  copyOf,
  DELETES_ONE_COPY,
  hasRestVersion,
  isDamaged,
  isDeleted,
  isInTransit,
  lastSnapshots,
  OWN_CLUSTER,
  snapshotName,
  snapshotsOn,
  WAY_OUT_OF_DAMAGE,
  wasCopiedFrom,
  type SnapshotCopy,
} from '../snapshots.js';
import { holdSettings } from '../../../storageSteps/storageSettings.js';
import { callController } from '../controller.js';
import { errorsOf, waitForEvacuation } from './guard.js';
import { refusalsAbout, refuseBlockers } from '../../../runtime/findings/refusal.js';
import { snapshotFindings } from '../snapshotFindings.js';

const refusal = refusalsAbout('storage');

/*
 * LINSTOR's own evacuation copies snapshots while the new replicas still synchronise. It aborts such a copy, and then deletes
 * the snapshot on all nodes. So last copies are copied first, while every replica is UpToDate, and the evacuation copies none.
 */

/** Copies the snapshots that no other node has. @throws Refusal without consent, and at the first failure. */
export async function copySnapshots(step: Step, linstor: Linstor, before: LinstorView): Promise<void> {
  const { name: node } = step.node;
  const batch = batchOf(step);
  for (const name of lastSnapshots(before, node, batch).map(snapshotName)) {
    const view = await atRest(step, linstor);
    // A killed run may have begun its copy.
    const snapshot = intactSnapshot(view, name);
    if (!lastSnapshots(view, node, batch).includes(snapshot)) continue;
    refuseBlockers(snapshotFindings(view, node, step.settings, batch), { or: 'abort' });
    const copy = copyOf(view, snapshot, node, batch);
    if (typeof copy !== 'string') await send(step, linstor, view, [snapshot, copy]);
  }
}

/** Call before each request to evacuate: the first snapshot may have been taken since the last one. */
export async function keepSnapshotsInPlace(step: Step, linstor: Linstor): Promise<void> {
  const [snapshots, restVersion] = await callController(step, () =>
    Promise.all([linstor.snapshots(), linstor.restVersion()]),
  );
  if (snapshots.length > 0 && hasRestVersion(restVersion, COPIES_SNAPSHOTS))
    await holdSettings(step, [
      { system: LINSTOR, object: step.node.name, key: 'CopyAllSnapsOnEvacuate', away: 'false' },
    ]);
}

/** @throws Refusal unless the copy is complete. */
async function send(
  step: Step,
  linstor: Linstor,
  { props }: LinstorView,
  [snapshot, copy]: [LinstorSnapshot, SnapshotCopy],
): Promise<void> {
  const name = snapshotName(snapshot);
  step.report(`copying the snapshot ${name} to ${copy.to}`);
  await fenced(step, () => linstor.addOwnRemote(OWN_CLUSTER, props['Cluster/LocalID'] ?? ''));
  const errors = errorsOf(await fenced(step, () => linstor.copySnapshot(OWN_CLUSTER, snapshot, copy)));
  if (wasCopiedFrom(intactSnapshot(await atRest(step, linstor), name), copy.from)) return;
  const message = `The LINSTOR snapshot ${name} would be lost, because only ${step.node.name} has it, and LINSTOR did not copy it (${answerText(errors)}).`;
  throw refusal('linstor-only-snapshot', {
    object: `snapshot ${name}`,
    message,
    remedy: { fix: 'remove the cause, or delete the snapshot' },
  });
}

/** @throws Refusal if it is lost or damaged. */
function intactSnapshot(view: LinstorView, name: string): LinstorSnapshot {
  const snapshot = view.snapshots.find((one) => snapshotName(one) === name);
  if (!snapshot || isDeleted(snapshot))
    throw refusal('linstor-snapshot-gone', {
      object: `snapshot ${name}`,
      message: `The LINSTOR snapshot ${name} is gone. Unless you have deleted it, its copy has failed, and LINSTOR has deleted it on all nodes. No further snapshot was copied.`,
      remedy: {
        fix: 'look for the cause with "linstor error-reports list", and remove that snapshot from rollout.expendableVolumes',
      },
    });
  if (!isDamaged(snapshot)) return snapshot;
  const message = `LINSTOR could not copy the snapshot ${name}.`;
  throw refusal('linstor-snapshot-at-risk', {
    object: `snapshot ${name}`,
    message,
    remedy: { fix: WAY_OUT_OF_DAMAGE },
  });
}

/** Deletes the node's copies of the snapshots that other nodes have. LINSTOR would list them even on an empty disk. */
export async function dropSnapshots(step: Step, linstor: Linstor): Promise<void> {
  const { name: node } = step.node;
  const view = await atRest(step, linstor);
  if (!hasRestVersion(view.restVersion, DELETES_ONE_COPY)) return;
  const last = lastSnapshots(view, node, batchOf(step));
  for (const snapshot of snapshotsOn(view.snapshots, node).filter((one) => !last.includes(one))) {
    const errors = errorsOf(await fenced(step, () => linstor.deleteSnapshotCopy(snapshot, node)));
    if (errors.length === 0) continue;
    const message = `LINSTOR did not delete the copy of the snapshot ${snapshotName(snapshot)} on ${node}: ${ended(answerText(errors))}`;
    throw refusal('step-failed', { object: `snapshot ${snapshotName(snapshot)}`, message });
  }
}

/** Waits until neither a snapshot of the node nor a replica of their volumes is being copied. */
function atRest(step: Step, linstor: Linstor): Promise<LinstorView> {
  return waitForEvacuation<LinstorView>(step, 'The snapshots were not copied', async () => {
    const view = await readView(linstor);
    const own = snapshotsOn(view.snapshots, step.node.name);
    const replicas = view.resources.filter(({ name }) => own.some(({ resource_name: of }) => of === name));
    const busy = [...own.filter(isInTransit).map(snapshotName), ...unsettled(replicas, batchOf(step))];
    return busy.length === 0 ? { done: view } : { waiting: `LINSTOR still copies ${listed(busy, 3)}` };
  });
}
