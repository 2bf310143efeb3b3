import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { upsertComment } from '../../../driver/features/automation/ci/comment';
import { repositoryFrom } from '../../../driver/features/automation/ci/github';
import { LABEL, syncIssue, type ScheduledResult } from '../../../driver/features/automation/ci/issues';
import { GitHub } from '../../support/github';
import { REPOSITORY } from '../../support/stack-files';
import { temporaryFolder } from '../../tools/fakes';

const JOB = 'https://github.example/example/cluster/actions/runs/77';

describe('GitHub', () => {
  let github: GitHub;

  beforeEach(async () => {
    github = await GitHub.start();
    github.addPullRequest(7);
  });

  afterEach(() => github.close());

  const repository = () => repositoryFrom(github.environment());
  const openNumbers = () => github.open().map(({ number }) => number);
  const bodies = () => github.comments.get(7)?.map(({ body }) => body);

  describe('a comment on a pull request', () => {
    const write = (text: string, name = 'plan') => upsertComment(repository(), 7, name, text);

    it('is created once, and updated only when its text changes', async () => {
      assert.equal(await write('two nodes\n'), 'created');
      assert.equal(await write('two nodes'), 'unchanged');
      assert.equal(await write('three nodes'), 'updated');
      assert.deepEqual(bodies(), ['<!-- prox-ops: plan -->\nthree nodes']);
      assert.equal(github.writes.length, 2);
    });

    it('is found on later pages, and other comments are not changed', async () => {
      await write('policies', 'policies');
      for (let count = 0; count < 130; count += 1) github.addComment(7, `comment ${count}`);
      assert.equal(await write('first'), 'created');
      assert.equal(await write('second'), 'updated');
      assert.equal(github.comments.get(7)?.length, 132);
      assert.equal(bodies()?.[0], '<!-- prox-ops: policies -->\npolicies');
    });

    it('is not mistaken for one that only quotes it', async () => {
      github.addComment(7, 'look:\n<!-- prox-ops: plan -->');
      assert.equal(await write('plan'), 'created');
    });

    it("is shortened to GitHub's limit", async () => {
      await write('a line of a plan\n'.repeat(10_000));
      const [body = ''] = bodies() ?? [];
      assert.ok(body.length <= 65_536 && body.length > 60_000);
      assert.match(body, /a line of a plan\n\nShortened/);
    });
  });

  describe('a refused request', () => {
    it('reports the permission that the token lacks, and never the token', async () => {
      github.permissions = [];
      const refused = { name: 'CommandError', message: /403 .*writing a comment.*pull-requests: write/ };
      await assert.rejects(upsertComment(repository(), 7, 'plan', 'x'), refused);
      const other = repositoryFrom({ ...github.environment(), GITHUB_TOKEN: 'ghs_anothertokenofnobody' });
      await assert.rejects(upsertComment(other, 7, 'plan', 'x'), { message: /^(?![^]*ghs_).*401 .*Bad credentials/ });
    });

    it('is reported if the server sends no answer, or only a part of it', async () => {
      let requests = 0;
      const server = createServer((_request, response) => {
        if (requests++ > 0) response.writeHead(200, { 'content-type': 'application/json' }).write('[');
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const GITHUB_API_URL = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      const ask = () => upsertComment(repositoryFrom({ ...github.environment(), GITHUB_API_URL }, 200), 7, 'plan', 'x');
      try {
        for (const sent of ['nothing', 'a part']) await assert.rejects(ask(), /no answer .*0\.2 s/, sent);
      } finally {
        server.close().closeAllConnections();
      }
    });

    it('is reported for a pull request that does not exist, and for a server that does not answer', async () => {
      await assert.rejects(upsertComment(repository(), 8, 'plan', 'x'), /404 .*Not Found/);
      const asked = repository();
      await github.close();
      await assert.rejects(upsertComment(asked, 7, 'plan', 'x'), { name: 'CommandError', message: /REFUSED/ });
    });
  });

  it('is not called outside of a job, and all missing variables are reported', () => {
    assert.throws(() => repositoryFrom({ GITHUB_REPOSITORY: 'example/cluster' }), /GITHUB_API_URL and GITHUB_TOKEN/);
    const wrong = { ...github.environment(), GITHUB_REPOSITORY: 'cluster' };
    assert.throws(() => repositoryFrom(wrong), /GITHUB_REPOSITORY: .*OWNER\/NAME.* cluster/);
  });

  describe('an issue about a scheduled check', () => {
    const check = (ok: boolean, id = 'health'): ScheduledResult => ({ id, ok, title: id, text: 'w1: NotReady' });
    const sync = (finding: ScheduledResult) => syncIssue(repository(), finding, JOB);

    it('is opened once, updated without a comment, and closed when the check passes', async () => {
      assert.equal(await sync(check(false)), 'opened');
      assert.equal(await sync({ ...check(false), text: 'w2: NotReady' }), 'updated');
      const [issue] = github.open();
      assert.equal(github.open().length, 1);
      assert.deepEqual(issue?.labels, [{ name: LABEL }]);
      assert.match(issue?.body ?? '', /^<!-- prox-ops: check health -->\nw2: NotReady\n[^]*runs\/77/);
      assert.equal(github.comments.get(issue?.number ?? 0)?.length, 0);

      assert.equal(await sync(check(true)), 'closed');
      assert.deepEqual([issue?.state, issue?.state_reason], ['closed', 'completed']);
      assert.deepEqual(github.comments.get(issue?.number ?? 0)?.[0]?.body, `The check passes again: ${JOB}.`);
      assert.equal(await sync(check(true)), 'none');
    });

    it('is opened again after it was closed, separately for each check', async () => {
      await sync(check(false));
      await sync(check(true));
      assert.equal(await sync(check(false)), 'opened');
      assert.equal(await sync(check(false, 'secrets-age')), 'opened');
      assert.equal(github.open().length, 2);
    });

    it('does not change issues of people, or pull requests, with the same label or text', async () => {
      github.addPullRequest(9, [LABEL]);
      const pull = github.issues.find(({ number }) => number === 9);
      if (pull) pull.body = '<!-- prox-ops: check health -->';
      const labelled = github.addIssue('mine', 'something else', [LABEL]);
      const quoted = github.addIssue('mine', '<!-- prox-ops: check health -->', []);
      assert.equal(await sync(check(true)), 'none');
      assert.deepEqual(openNumbers(), [labelled, quoted]);
      assert.equal(pull?.state, 'open');
    });

    it('is kept only in its older copy if two jobs created it at once', async () => {
      const text = '<!-- prox-ops: check health -->\nold';
      const [older, newer] = [github.addIssue('a', text, [LABEL]), github.addIssue('b', text, [LABEL])];
      assert.equal(await sync(check(false)), 'updated');
      assert.deepEqual(openNumbers(), [older]);
      assert.equal(github.comments.get(newer)?.[0]?.body, `Duplicate of #${older}.`);
    });

    it('is not closed with a token that lacks the permission', async () => {
      await sync(check(false));
      github.permissions = ['pull-requests'];
      await assert.rejects(sync(check(true)), /403 .*commenting.*issues: write/);
      assert.equal(github.open().length, 1);
    });
  });

  describe('the commands of the workflows', () => {
    const folder = temporaryFolder();

    async function proxOps(args: string[], more: Record<string, string> = {}) {
      const env = { PATH: process.env.PATH, ...github.environment(), ...more };
      const run = promisify(execFile)(process.execPath, [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args], { env });
      return run.then(
        ({ stdout }) => ({ code: 0, text: stdout }),
        ({ code, stderr }: { code: number; stderr: string }) => ({ code, text: stderr }),
      );
    }

    it('comment on the pull request of the event', async () => {
      const [event, plan] = [join(folder.path, 'event.json'), join(folder.path, 'plan.md')];
      writeFileSync(event, JSON.stringify({ pull_request: { number: 7 } }));
      writeFileSync(plan, '### Plan\n');
      const done = await proxOps(['ci', 'comment', 'plan', plan], { GITHUB_EVENT_PATH: event });
      assert.deepEqual(done, { code: 0, text: 'The comment <!-- prox-ops: plan --> was created.\n' });
      assert.deepEqual(bodies(), ['<!-- prox-ops: plan -->\n### Plan']);
      writeFileSync(event, '{}');
      const none = await proxOps(['ci', 'comment', 'plan', plan], { GITHUB_EVENT_PATH: event });
      assert.equal(none.code, 1);
      assert.match(none.text, /no pull request .*GITHUB_EVENT_PATH/);
    });

    it('open issues for checks and jobs, and refuse other files', async () => {
      const file = join(folder.path, 'results.json');
      writeFileSync(file, JSON.stringify([{ id: 'health', ok: false, title: 'not well', text: 'x' }]));
      const done = await proxOps(['ci', 'issues', file, '--job', 'rehearsal=failure', '--job', 'other=skipped']);
      assert.equal(done.text, '✗ health: issue opened\n✗ rehearsal: issue opened\n');
      assert.deepEqual(
        github.open().map(({ title }) => title),
        ['not well', 'Job rehearsal fails'],
      );

      writeFileSync(file, '[{"id": "Health"}]');
      const wrong = await proxOps(['ci', 'issues', file]);
      assert.equal(wrong.code, 1);
      assert.match(wrong.text, /`prox-ops ci checks`:\n {2}0\.id: /);
      assert.match((await proxOps(['ci', 'issues', '--job', 'x'])).text, /--job: expected NAME=RESULT, .* found x/);
    });

    it('decide by the merged change, and pass the result to later jobs', async () => {
      const output = join(folder.path, 'output');
      const variables = { GITHUB_OUTPUT: output, GITHUB_STEP_SUMMARY: join(folder.path, 'summary.md') };
      const decide = (commit: string) => proxOps(['ci', 'decide', commit, '-s', 'prod', '-C', REPOSITORY], variables);
      const unknown = await decide('a'.repeat(40));
      assert.equal(unknown.code, 1);
      assert.match(unknown.text, /git show a{40}:\.\/Pulumi\.prod\.yaml .*fatal: /);
      assert.match((await decide('0'.repeat(40))).text, /'0{40}'.*: npx prox-ops roll/);
      const { stdout } = await promisify(execFile)('git', ['rev-parse', 'HEAD'], { cwd: REPOSITORY });
      const same = await decide(stdout.trim());
      assert.equal(same.text, 'No rollout starts: no node changes.\n');
      assert.match(readFileSync(output, 'utf8'), /^roll<<(end-\S+)\nfalse\n\1\nmajor<</);
      assert.match(readFileSync(join(folder.path, 'summary.md'), 'utf8'), /^### No rollout starts/);
    });
  });
});
