import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { changedInputs } from '../../../../driver/features/automation/ci/planInputs';
import { failureKey } from '../../../../driver/features/automation/alarms';
import { PlannedFiles } from '../../../../driver/features/automation/applied/plannedFiles';
import { missedWindow, noteFirstSeen } from '../../../../driver/features/automation/waiting';
import { git } from '../../../support/actionsRunner';
import { REPOSITORY } from '../../../support/stack-files';
import { describeCluster, emptyProject } from '../../../driver/features/backup/sample';

describe('a run that no one watches', function () {
  this.timeout(120_000);
  const project = emptyProject();
  let server: Server;
  let received: { title: string; text: string }[];

  beforeEach(async () => {
    received = [];
    server = createServer((request, response) => {
      void json(request).then((body) => response.end(String(received.push(body as never))));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
  });
  afterEach(() => void server.close());

  /** @returns its exit code. */
  function proxOps(args: string[], more: object = {}): Promise<unknown> {
    const PROX_OPS_WEBHOOK = `http://127.0.0.1:${(server.address() as AddressInfo).port}/secret-path`;
    const options = { cwd: project.directory, env: { ...process.env, PROX_OPS_WEBHOOK, ...more } };
    const command = [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args, '-s', 'home'];
    return new Promise((done) => execFile(process.execPath, command, options, (error) => done(error?.code ?? 0)));
  }

  it('notifies once for each reason why it cannot start, even without files of earlier runs', async () => {
    const job = () => proxOps(['ci', 'roll'], { ROLL_UNATTENDED: 'true' });
    describeCluster(project, '  prox-ops:rollout: { drainTimout: 1 }\n');
    assert.notEqual(await job(), 0);
    rmSync(join(project.directory, '.prox-ops'), { recursive: true });
    await job();
    writeFileSync(project.stackFile, 'config: [');
    await job();
    assert.deepEqual(
      received.map(({ text }) => text.includes('drainTimout')),
      [true, false],
    );
  });

  it('notifies once if it cannot read its state', async () => {
    describeCluster(project);
    const lost = { PULUMI_BACKEND_URL: `file://${project.stackFile}/state` };
    for (const attempt of [1, 2]) assert.notEqual(await proxOps(['roll', '--unattended'], lost), 0, `run ${attempt}`);
    assert.equal(received.length, 1);
  });

  it('waits for an edit that was applied from other files, and says so once', async () => {
    for (const more of ['', '  prox-ops:addons: { driverAccess: false }\n']) {
      describeCluster(project, more);
      await (await PlannedFiles.read(project)).record();
    }
    describeCluster(project);
    assert.equal(await proxOps(['ci', 'roll'], { ROLL_UNATTENDED: 'true' }), 0);
    assert.equal(await proxOps(['roll', '--unattended']), 0);
    assert.equal(received.length, 1);
    assert.match(received[0]?.text ?? '', /would undo edits of addons\.driverAccess/);
  });

  it('distinguishes causes by their nodes and values, and not by times, ports or ids', () => {
    const texts = ['home-work-1: memory 4096', 'home-ctrl-2: memory 4096', 'home-work-1: memory 8192'];
    assert.equal(new Set(texts.map(failureKey)).size, 3);
    assert.equal(
      failureKey('me@pod-a (pid 7), run 20261101T020000-1a2b3c4d, 2026-11-01T02:00:00.1Z: 10.0.0.1:40001 after 3.5s'),
      failureKey('me@pod-b (pid 81), run 20261102T031000-ffeeddcc, 2026-11-02T03:10:00.2Z: 10.0.0.1:50002 after 1m2s'),
    );
  });
});

describe('the commits of a project', () => {
  const project = emptyProject();
  const windows = [{ cron: '0 2 * * SUN', duration: 4 * 3600, timeZone: 'UTC' }];

  function commit(date: string): string {
    git(project.directory, 'add', '--all');
    const who = ['-c', 'user.name=test', '-c', 'user.email=test@example.net'];
    const env = { ...process.env, GIT_COMMITTER_DATE: `2026-11-${date}:00Z` };
    execFileSync('git', [...who, 'commit', '--quiet', '--message', 'A change'], { cwd: project.directory, env });
    return git(project.directory, 'rev-parse', 'HEAD');
  }

  beforeEach(() => {
    describeCluster(project);
    git(project.directory, 'init', '--quiet');
  });

  it('show that a change has missed a window that began after it', async () => {
    const missed = async (now: string) =>
      (await missedWindow(project, windows, Date.parse(`2026-11-${now}Z`))) !== undefined;
    commit('22T03:00');
    writeFileSync(join(project.directory, 'notes.md'), 'Other files do not count.');
    commit('29T07:00');
    assert.deepEqual(
      [await missed('23T12:00'), await missed('29T05:00'), await missed('29T08:00')],
      [false, false, true],
    );
    appendFileSync(project.stackFile, '# Not merged.\n');
    assert.equal(await missed('29T08:00'), false);
  });

  it('need not reach back to a change that has missed its window', async () => {
    for (const day of ['23', '30']) await noteFirstSeen(project, windows, Date.parse(`2026-11-${day}T00:00Z`));
    commit('29T07:00');
    const now = Date.parse('2026-11-30T01:00Z');
    assert.equal((await missedWindow(project, windows, now))?.start, Date.parse('2026-11-29T02:00Z'));
    describeCluster(project, '  prox-ops:addons: { driverAccess: false }\n');
    assert.equal(await missedWindow(project, windows, now), undefined);
  });

  it('show which files of a pull request can change the plan', async () => {
    const base = commit('22T03:00');
    for (const file of ['index.ts', 'Pulumi.home.policies.json', 'README.md'])
      writeFileSync(join(project.directory, file), '{}');
    commit('23T03:00');
    assert.deepEqual(await changedInputs(project, base), { data: ['Pulumi.home.policies.json'], others: ['index.ts'] });
  });
});
