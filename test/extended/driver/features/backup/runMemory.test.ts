import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { forgetFailures, withMemory } from '../../../../../driver/features/backup/runMemory';
import { folderInStateBucket } from '../../../../../driver/features/backup/store';
import { readHistory } from '../../../../../driver/plan/history';
import { type FailedRelease, failedReleasesNote } from '../../../../../driver/plan/failedReleases';
import { RunLog } from '../../../../../driver/run/runLog';
import { readStackFile, setNodeSlot, setRelease } from '../../../../../driver/stack/stackFile';
import { describeCluster, emptyProject, OLD } from '../../../../driver/features/backup/sample';

const node = 'lab-work-1';
const versions = { from: OLD.talos, to: 'v1.13.0' };

describe('what a run leaves for a run on another machine', () => {
  const project = emptyProject();
  let runs = 0;

  /** Runs in a fresh checkout: only the state is left of earlier runs. */
  async function job(act: (log: RunLog) => Promise<void> | void = () => {}, isTemporary = true) {
    describeCluster(project);
    rmSync(join(project.directory, '.prox-ops'), { recursive: true, force: true });
    await setRelease(project.stackFile, { talos: versions.to });
    const log = new RunLog(project.directory, `run-${String(++runs).padStart(3, '0')}`);
    let failed: FailedRelease[] = [];
    await withMemory({ project, log, isTemporary }, async (found) => {
      failed = found;
      await act(log);
    });
    const pin = (await readStackFile(project.stackFile)).nodes[node]?.release;
    return { failed: failed.map((one) => `${one.node} ${one.talos}`), pin, log };
  }

  async function startRollback(log: RunLog) {
    await setNodeSlot(project.stackFile, node, 'a');
    log.emit({ type: 'rollback.started', node, from: versions.to, to: versions.from, why: 'it does not boot' });
  }

  function replace(log: RunLog) {
    const nodes = [{ name: node, role: 'worker', ...versions }];
    log.emit({ type: 'run.started', runId: 'run', command: 'roll', stack: 'home', holder: 'me', nodes });
    log.emit({ type: 'phase.finished', node, phase: 'join', ms: 90_000 });
    log.emit({ type: 'node.finished', node, outcome: 'replaced', ms: 90_000 });
  }

  it('has the release that failed and the slot of its node, until they are cleared', async () => {
    await job(startRollback);
    const next = await job();
    assert.deepEqual([next.failed, next.pin], [['lab-work-1 v1.13.0'], 'a']);
    await forgetFailures(project, node);
    const cleared = await job();
    assert.deepEqual([cleared.failed, cleared.pin], [[], undefined]);
  });

  it('notes the second rollback of a node from the same release', async () => {
    const noted = async () => (await failedReleasesNote(project).read())?.map(({ isRepeated }) => isRepeated);
    await job(startRollback, false);
    assert.deepEqual(await noted(), [undefined]);
    await job(startRollback, false);
    assert.deepEqual(await noted(), [true]);
    await forgetFailures(project, node);
  });

  it('has both before the rollback ends, because its run may be killed', async () => {
    void job((log) => startRollback(log).then(() => new Promise(() => {})));
    const note = join(project.directory, '.pulumi/prox-ops/prox-ops/home/rollbacks.json');
    while (!existsSync(note)) await setTimeout(10);
    const next = await job();
    assert.deepEqual([next.failed, next.pin], [['lab-work-1 v1.13.0'], 'a']);
  });

  it('has neither if the node was healthy after all', async () => {
    await job(async (log) => {
      await startRollback(log);
      log.emit({ type: 'node.finished', node, outcome: 'restored', ms: 1 });
      await setNodeSlot(project.stackFile, node, undefined);
    });
    const next = await job();
    assert.deepEqual([next.failed, next.pin], [[], undefined]);
  });

  it('has the release that failed on a laptop, until that node gets it after all', async () => {
    await job(startRollback, false);
    const again = await job(replace, false);
    assert.deepEqual([again.failed, again.pin], [['lab-work-1 v1.13.0'], undefined]);
    assert.deepEqual((await job()).failed, []);
  });

  it('has the durations of the newest 20 runs that changed a node, each once', async () => {
    await job(replace);
    assert.equal((await readHistory(project.directory, 'home')).length, 1);
    await job();
    assert.deepEqual(
      (await readHistory(project.directory, 'home')).map(({ role, phases }) => [role, phases]),
      [['worker', { join: 90_000 }]],
    );
    for (let run = 0; run < 21; run++) await job(replace);
    assert.equal((await readHistory(project.directory, 'home')).length, 20);
  });

  it('reports what it cannot save, and the run continues', async () => {
    const { log } = await job((log) => {
      writeFileSync(join(project.directory, '.pulumi'), '');
      replace(log);
    });
    assert.match(log.events.find((event) => event.type === 'notice')?.message ?? '', /^durations not saved: /);
  });

  it('has archives only next to a state in a bucket', () => {
    const query = '?endpoint=127.0.0.1:9000&region=home';
    assert.equal(
      folderInStateBucket(`s3://state/cluster${query}`, project)?.address('a.age'),
      `s3://state/cluster/.pulumi/prox-ops/home/backups/a.age${query}`,
    );
    assert.equal(folderInStateBucket('file://.', project), undefined);
  });
});
