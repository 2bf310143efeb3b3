import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { UnattendedRun } from '../../../../driver/features/automation/unattended';
import type { RunFinishedEvent } from '../../../../driver/run/events';
import { RunLog } from '../../../../driver/run/runLog';
import type { RunSession } from '../../../../driver/run/session';
import { Notifier } from '../../../../driver/show/notify/notifier';
import { readStackFile } from '../../../../driver/stack/stackFile';
import { REPOSITORY } from '../../../support/stack-files';
import { describeCluster, emptyProject } from '../../../driver/features/backup/sample';

const windows = (cron: string) => `  prox-ops:rollout: { windows: [{ cron: ${cron}, duration: 4h, timeZone: UTC }] }\n`;

describe('roll --unattended', () => {
  const project = emptyProject();

  const sessionOf = (runId: string) => ({ runId, log: new RunLog(project.directory, runId) }) as RunSession;
  const at = (time: string) => UnattendedRun.read(project, Date.parse(`2026-11-${time}Z`));

  /** A run that changes no node. @returns how many notifications it sent. */
  async function sent(time: string, outcome: RunFinishedEvent['outcome'], exitCode: number, status = 200) {
    const [run, session] = [await at(time), sessionOf('run')];
    let requests = 0;
    const fetch = () => Promise.resolve(new Response(String(++requests), { status }));
    const target = { kind: 'webhook', url: 'http://127.0.0.1/hook' } as const;
    const notifier = new Notifier(session.log, 'home', [target], { fetch, isRepeat: run.isRepeat });
    session.log.emit({ type: 'run.finished', outcome, exitCode, ms: 1 });
    await notifier.close(10_000);
    await run.end(session);
    return requests;
  }

  it('only names the next window while none is open, and writes no event log and no metrics', async () => {
    const month = ((new Date().getUTCMonth() + 6) % 12) + 1;
    describeCluster(project, windows(`0 2 1 ${month} *`));
    assert.equal((await readStackFile(project.stackFile)).rollout.windows.length, 1);
    const command = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'roll', '--unattended', '-s', 'home'];
    const roll = (...options: string[]) =>
      execFileSync(process.execPath, [...command, ...options], { cwd: project.directory, encoding: 'utf8' });
    const text = roll('--time-limit', '3h', '--metrics-file', 'run.prom', '--summary-file', 'summary');
    assert.match(text, /^No maintenance window .*-01 02:00 to 06:00 \(UTC\)\.\n$/);
    assert.equal(readFileSync(join(project.directory, 'summary'), 'utf8'), text);
    assert.equal(JSON.parse(roll('--json')).outcome, 'paused');
    assert.deepEqual(readdirSync(project.directory).sort(), ['.pulumi', 'Pulumi.home.yaml', 'Pulumi.yaml', 'summary']);
  });

  it('sends the same ending once in each window', async () => {
    describeCluster(project, windows('0 2 * * SUN'));
    assert.equal(await sent('22T02:00', 'stopped', 2), 1);
    assert.equal(await sent('22T03:00', 'stopped', 2), 0);
    assert.equal(await sent('22T04:00', 'paused', 0), 1);
    assert.equal(await sent('22T05:00', 'paused', 0), 0);
    assert.equal(await sent('29T05:00', 'paused', 0), 1);
  });

  it('sends it once a day without windows, and again if it did not arrive or was fixed in between', async () => {
    describeCluster(project, '');
    assert.equal(await sent('22T02:00', 'stopped', 2, 404), 1);
    assert.equal(await sent('22T03:00', 'stopped', 2), 1);
    assert.equal(await sent('23T02:00', 'stopped', 2), 0);
    assert.equal(await sent('23T03:00', 'stopped', 2), 1);
    assert.equal(await sent('23T04:00', 'nothing to do', 0), 0);
    assert.equal(await sent('23T05:00', 'stopped', 2), 1);
  });

  it('starts outside a window only after a run that has not ended its rollout', async () => {
    describeCluster(project, windows('0 2 * * SUN'));
    // Its cluster does not answer, so no lease is known.
    const open = () => Promise.resolve({ name: 'home', workspace: { workDir: project.directory } } as Stack);
    const starts = async () => (await (await at('23T12:00')).whyNotNow(open)) === undefined;
    assert.equal(await starts(), false);
    await (await at('22T02:00')).begin(sessionOf('killed'));
    assert.equal(await starts(), true);
    await sent('23T12:00', 'stopped', 6);
    assert.equal(await starts(), true);
    await sent('23T12:00', 'stopped', 4);
    assert.equal(await starts(), false);
  });
});
