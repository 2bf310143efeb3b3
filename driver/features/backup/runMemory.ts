import { temporaryHost } from '@prox-ops/operations/preflight/rules/etcd/etcdSpare';
import type { Project } from '../../engine/project/project';
import { shareDurations } from '../../plan/history';
import { failedReleasesNote, isWanted, releaseInStackFile, type FailedRelease } from '../../plan/failedReleases';
import type { LoggedEvent } from '../../run/events';
import { isSuccess } from '../../run/outcomes';
import { messageOf } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import { readStackFile } from '../../stack/stackFile';
import { forgetRollback, withRollbacks } from './rollbacks';

/** A CI job or a pod, whose files are gone after it. */
export function isTemporaryRun(): boolean {
  return temporaryHost(process.env) !== undefined;
}

/**
 * Runs a rollout with what earlier runs have learnt, and keeps what it learns next to the state: rollbacks and durations.
 * A rollback is saved when it starts, because the run may be killed.
 * @param isTemporary changes of the stack file will not be committed.
 */
export function withMemory<T>(
  { project, log, isTemporary }: { project: Project; log: RunLog; isTemporary: boolean },
  act: (failed: FailedRelease[]) => Promise<T>,
): Promise<T> {
  const run = async (savePins: () => Promise<void>): Promise<T> => {
    const note = failedReleasesNote(project);
    const config = await readStackFile(project.stackFile);
    let failed = (await note.read()) ?? [];
    let saving = Promise.resolve();
    const save = (what: string, write: () => Promise<void>): void => {
      const notice = (error: unknown): void =>
        log.emit({ type: 'notice', subject: 'state', message: `${what} not saved: ${messageOf(error)}` });
      saving = saving.then(write).catch(notice);
    };
    const replace = (node: string, entries: FailedRelease[]): void => {
      failed = [...failed.filter((one) => one.node !== node || !isWanted(one, config, node)), ...entries];
      save('rollback', () => note.write(failed));
    };
    log.listen((event: LoggedEvent) => {
      if (event.type === 'rollback.started') {
        const { node, at, run: id } = event;
        const release = releaseInStackFile(config, node);
        const earlier = failed.find((one) => one.node === node && isWanted(one, config, node));
        if (release) replace(node, [{ node, ...release, at, run: id, ...(earlier && { isRepeated: true }) }]);
        save('rollback', savePins);
      }
      if (event.type !== 'node.finished') return;
      const { node, outcome, run: id } = event;
      // Its rollback was given up: the node is in service with this release.
      if (outcome === 'restored' && failed.some((one) => one.node === node && one.run === id)) replace(node, []);
      if (!isSuccess(outcome)) return;
      // A person has tried it again, and it works.
      if (failed.some((one) => one.node === node && isWanted(one, config, node))) replace(node, []);
      save('durations', () => shareDurations(project, log.events));
    });
    try {
      return await act(failed);
    } finally {
      await saving;
    }
  };
  return withRollbacks(project, log.progress, run, isTemporary);
}

/** Lets all runs try the releases again from which this node was rolled back. */
export async function forgetFailures(project: Project, node: string): Promise<void> {
  await forgetRollback(project, node);
  const failed = (await failedReleasesNote(project).read()) ?? [];
  const others = failed.filter((one) => one.node !== node);
  if (others.length < failed.length) await failedReleasesNote(project).write(others);
}
