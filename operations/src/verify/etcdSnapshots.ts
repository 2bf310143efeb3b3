import { fail, pass, type Check } from '../cluster/check.js';
import { latestSnapshot, verifySnapshot } from '../etcd/snapshot.js';
import { messageOf } from '../runtime/errors.js';
import type { ExpectedCluster } from './expected.js';
import { timeSpanText } from './volumes.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { ended } from '../runtime/words.js';

const EXPECTED = 'an etcd snapshot that can be restored';

export function etcdSnapshotsCheck({ snapshotDirectory, lastBackup, nodes }: ExpectedCluster): Check {
  return {
    id: 'etcd snapshots',
    describe: 'the latest local etcd snapshot is complete',
    how: `checksum at the end of the latest file in ${snapshotDirectory}`,
    run: async ({ clock, access }) => {
      const names = nodes.map(({ name }) => name);
      const latest = await latestSnapshot(snapshotDirectory, access.clusterName, names);
      // A backup is read back before it counts as saved.
      if (!latest && lastBackup)
        return pass(
          `in the backup ${lastBackup.address}, ${timeSpanText(clock.now() - Date.parse(lastBackup.created))} old`,
        );
      if (!latest)
        return fail(
          EXPECTED,
          `none in ${snapshotDirectory}; to create one: npx prox-ops snapshot`,
          `etcd could not be restored, because this folder has no backup, and ${snapshotDirectory} has no snapshot. To save one: ${proxOps('snapshot')}`,
        );
      try {
        await verifySnapshot(latest.path);
        return pass(`${latest.path}, ${timeSpanText(clock.now() - latest.at)} old, with a valid checksum`);
      } catch (error) {
        return fail(
          EXPECTED,
          `${latest.path}: ${messageOf(error)}`,
          `etcd could not be restored from the latest snapshot, ${latest.path}. ${ended(messageOf(error))} To save a new one: ${proxOps('snapshot')}`,
        );
      }
    },
  };
}
