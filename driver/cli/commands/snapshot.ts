import { saveSnapshot, type SavedSnapshot } from '@prox-ops/operations/etcd/saveSnapshot';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { snapshotFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { existsSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { planCluster } from '../../../config/plan';
import { sayResult } from '../../../tools/print';
import { clusterAccess } from '../../engine/access/access';
import { ExitCode, failAs } from '../../run/exit';
import { keepMatchesOutOfGit, keepOutOfGit, keepSnapshotsOutOfGit } from '../../run/outOfGit';
import { bytesText } from '../../run/format';
import { openWithConfig, type CommonOptions } from './options';
import { textTable } from '../../show/table';

/** `prox-ops snapshot [FILE]`: saves an etcd snapshot and verifies it. Changes nothing in the cluster. */
export async function snapshotCommand(file: string | undefined, options: CommonOptions): Promise<void> {
  const { project, stack, config } = await openWithConfig(options);
  const { controlPlanes } = planCluster(config);
  const stamp = new Date().toISOString().replaceAll(/[:.]/g, '-');
  const defaultPath = resolve(
    snapshotFolder(project.directory, config.rollout.snapshotDirectory),
    `etcd-${config.cluster.name}-${stamp}.db`,
  );
  const path = file === undefined ? defaultPath : resolve(file);
  if (file === undefined) keepSnapshotsOutOfGit(dirname(path));
  // An existing file is refused, and may be any other one.
  else if (!existsSync(path)) {
    keepOutOfGit(path);
    keepMatchesOutOfGit(dirname(path), `${basename(path)}.partial*`);
  }
  const refuse = failAs([Refusal], ExitCode.blocked, (why) => `No snapshot was saved: ${why}`);
  const saved = await saveSnapshot(await clusterAccess(stack, config), controlPlanes, path).catch(refuse);
  sayResult(options, saved, snapshotText(saved));
}

function snapshotText({ path, bytes, sha256, from, members }: SavedSnapshot): string {
  const rows = members.map(({ hostname, id, peerUrls }) => [hostname, id, peerUrls.join(', ')]);
  return [
    `The snapshot of ${from} was saved to ${path} (${bytesText(bytes)}) and verified. Store it safely: it contains all secrets of the cluster.`,
    `SHA-256 of the file: ${sha256}`,
    textTable(['member', 'id', 'peer'], rows),
  ].join('\n');
}
