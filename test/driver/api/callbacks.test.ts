import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import ts from 'typescript';
import { REPOSITORY } from '../../support/stack-files';
import { folders } from '../../support/typed-stacks';

const EXAMPLE = ts.transpile(readFileSync(join(REPOSITORY, 'docs/examples/checkAndRevert.ts'), 'utf8'), {
  target: ts.ScriptTarget.ES2022,
  module: ts.ModuleKind.ES2022,
});

describe('the callbacks of a script', () => {
  const folder = folders();

  /** Runs the body of a function in its own process. @returns what it has returned or thrown, and how its commands have ended. */
  async function run(body: string) {
    const file = join(folder({}), 'endings');
    const env = { NODE_OPTIONS: `--require ${JSON.stringify(join(__dirname, 'standInCommand.cjs'))}`, ENDINGS: file };
    const script = `${EXAMPLE}
      const { ClusterStack } = await import('prox-ops/driver');
      const env = ${JSON.stringify(env)};
      const stack = new ClusterStack({ env });
      const confirm = () => true;
      const failure = (error) => ({ ...error, message: error.message });
      console.log(JSON.stringify((await (async () => { ${body} })().catch(failure)) ?? {}));`;
    const options = { cwd: REPOSITORY, encoding: 'utf8', timeout: 60_000 } as const;
    const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', script], options);
    assert.equal(stderr, '');
    for (let left = 200; left > 0 && !existsSync(file); left--) await sleep(50);
    return { result: JSON.parse(stdout || '{}'), endings: readFileSync(file, 'utf8').trim().split('\n') };
  }

  it("let the manual's example revert the last node", async () => {
    const { result, endings } = await run('let calls = 0; await rollOrRevert(stack, async () => ++calls < 4);');
    assert.deepEqual(endings, ['roll w1,w2: afterNode did not return true', 'rollback w2: done']);
    assert.match(result.message, /^w2 has failed the check, .*: none$/);
  });

  for (const [passes, stoppedBy, what] of [
    [0, 'beforeNode', 'what was broken before'],
    [1, 'afterNode', 'its new settings'],
  ])
    it(`do not let the manual's example revert a node's release for ${what}`, async () => {
      const { result, endings } = await run(
        `let calls = 0; await rollOrRevert(stack, async () => calls++ < ${passes});`,
      );
      assert.deepEqual([result.stoppedBy, result.node, endings.length], [stoppedBy, 'w1', 1]);
    });

  it('give a result with the record', async () => {
    const { result } = await run('return stack.roll({ confirm, afterNode: confirm });');
    const nodes = ['w1', 'w2'].map((name) => ({ name, role: 'worker', outcome: 'replaced', done: true }));
    assert.deepEqual([result.outcome, result.record], ['done', { nodes, remaining: [] }]);
  });

  it('give an error that distinguishes a declined plan from an abort', async () => {
    const { result } = await run('await stack.roll({ confirm: () => false });');
    assert.deepEqual([result.exitCode, result.stoppedBy, result.record.remaining], [130, 'confirm', ['w1', 'w2']]);
  });

  it('may hang until the signal is aborted, whose reason the error has', async () => {
    const { result } = await run(`
      const stop = new AbortController();
      const afterNode = () => new Promise(() => stop.abort('the shop opens'));
      await stack.roll({ confirm, afterNode, signal: stop.signal });`);
    const { exitCode, stoppedBy, reason, record } = result;
    assert.deepEqual([exitCode, stoppedBy, reason, record.remaining], [130, 'signal', 'the shop opens', ['w2']]);
    assert.match(result.message, /its signal was aborted \(the shop opens\)/);
  });

  it('stop the run cleanly when they throw', async () => {
    const { result, endings } = await run(`await stack.roll({ confirm, afterNode() { throw new Error('no DNS'); } });`);
    assert.equal(result.message, 'no DNS');
    assert.match(endings.join(), /^roll w1,w2: .*stop/);
  });

  it('stop the run cleanly when the script dies in one', async () => {
    const { endings } = await run(
      `await stack.roll({ confirm, afterNode: () => process.kill(process.pid, 'SIGKILL') });`,
    );
    assert.deepEqual(endings, ['roll w1,w2: the script has ended']);
  });

  it('may wait in the runs of two stacks at once', async () => {
    const { result, endings } = await run(`
      const other = new ClusterStack({ env, stack: 'other' });
      let waiting = 2, begin;
      const bothWait = new Promise((resolve) => (begin = resolve));
      const beforeNode = () => (--waiting === 0 && begin(true), bothWait);
      return Promise.all([stack, other].map(async (one) => (await one.roll({ confirm, beforeNode })).record.nodes.length));`);
    assert.deepEqual(
      [result, endings],
      [
        [2, 2],
        ['roll w1,w2: done', 'roll w1,w2: done'],
      ],
    );
  });

  it('cannot change a node while their own run waits', async () => {
    const { result, endings } = await run(`
      await stack.roll({ confirm, afterNode: ({ name }) => stack.rollback({ node: name, confirm }) });`);
    assert.match(result.message, /^rollback\(\) has not started, because another run of this stack waits/);
    assert.equal(endings.length, 1);
  });
});
