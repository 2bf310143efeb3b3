import assert from 'node:assert/strict';
import { rollIfDue } from '../../driver/features/automation/ci/dueRollout';
import { newRunId } from '../../driver/run/actor';
import type { RunEvent } from '../../driver/run/events';
import { ExitCode } from '../../driver/run/exit';
import { RunLog } from '../../driver/run/runLog';
import { describeCluster, emptyProject } from '../driver/features/backup/sample';

describe('a scheduled rollout whose merge is reverted', () => {
  const project = emptyProject();
  beforeEach(() => describeCluster(project));

  function ending(outcome: 'done' | 'paused' | 'stopped', exitCode: ExitCode = ExitCode.ok): RunEvent {
    return { type: 'run.finished', outcome, exitCode, ms: 1 };
  }
  const NODE: RunEvent = { type: 'node.started', node: 'work-1', index: 0, of: 2, to: 'v1.13.9' };

  /** A job that logs these events. @returns the reason for which it rolled. */
  async function job(due: string | undefined, ...events: RunEvent[]): Promise<string | undefined> {
    let reason: string | undefined;
    const roll = (why: string): Promise<ExitCode> => {
      reason = why;
      const log = events.length > 0 ? new RunLog(project.directory, newRunId()) : undefined;
      for (const event of events) log?.emit(event);
      const end = events.find((event) => event.type === 'run.finished');
      return Promise.resolve((end?.exitCode ?? ExitCode.ok) as ExitCode);
    };
    await rollIfDue(project, roll, () => Promise.resolve(due));
    return reason;
  }

  it('is forgotten if it has only waited for a window', async () => {
    assert.equal(await job('new release'), 'new release');
    assert.equal(await job(undefined), undefined);
  });

  it('is forgotten if it was blocked', async () => {
    assert.equal(await job('new release', ending('stopped', ExitCode.blocked)), 'new release');
    assert.equal(await job(undefined), undefined);
  });

  it('continues to its end if it has begun a node', async () => {
    await job('new release');
    await job('new release', NODE, ending('paused'));
    assert.equal(await job(undefined), 'new release');
    assert.equal(await job(undefined, ending('done')), 'new release');
    assert.equal(await job(undefined), undefined);
  });

  it('continues if its job was killed', async () => {
    await job('new release');
    const due = () => Promise.resolve('new release');
    await new Promise((started) => void rollIfDue(project, () => new Promise(() => started(undefined)), due));
    assert.equal(await job(undefined), 'new release');
  });
});
