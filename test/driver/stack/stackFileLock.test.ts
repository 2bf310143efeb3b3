import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setRelease } from '../../../driver/stack/stackFile';
import { REPOSITORY } from '../../support/stack-files';
import { BRIEF, configIn, folders } from '../../support/typed-stacks';

describe('the lock of a stack file', () => {
  const folder = folders();

  function project() {
    const cwd = folder({ 'Pulumi.yaml': 'name: prox-ops\nruntime: nodejs\n', 'Pulumi.home.yaml': BRIEF });
    const path = join(cwd, 'Pulumi.home.yaml');
    /** Starts a script that has `stack`. */
    const script = (body: string): ChildProcess => {
      const stack = `new (require('prox-ops/driver').ClusterStack)(${JSON.stringify({ cwd, stack: 'home' })})`;
      const text = `const stack = ${stack}; (async () => { ${body} })();`;
      return spawn(process.execPath, ['-e', text], { cwd: REPOSITORY, stdio: ['ignore', 'pipe', 'inherit'] });
    };
    return { cwd, path, script, config: () => configIn(readFileSync(path, 'utf8')) };
  }

  const firstLine = (child: ChildProcess) => once(child.stdout!, 'data');
  const exitOf = async (child: ChildProcess) => (await once(child, 'exit')) as unknown[];

  it('lets two scripts add to the same list, and is gone afterwards', async () => {
    const { cwd, script, config } = project();
    const add = (name: string) =>
      script(
        `for (let n = 0; n < 8; n++) await stack.edit(({ nodes }) => void (nodes['work-1'].tags ??= []).push('${name}' + n));`,
      );
    assert.deepEqual(await Promise.all([add('a'), add('b')].map(exitOf)), [
      [0, null],
      [0, null],
    ]);
    assert.equal(config().nodes['work-1']?.tags.length, 16);
    assert.deepEqual(readdirSync(cwd).sort(), ['Pulumi.home.yaml', 'Pulumi.yaml']);
  });

  it('makes a release wait for a script, also while that blocks its event loop', async () => {
    const { path, script, config } = project();
    const block = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 7000)';
    const child = script(
      `await stack.edit((file) => { console.log('editing'); ${block}; file.roles.worker.cores = 3; });`,
    );
    const exit = exitOf(child);
    await firstLine(child);
    const slot = await setRelease(path, { talos: 'v1.13.99' });
    assert.deepEqual(await exit, [0, null]);
    assert.deepEqual([config().roles.worker.cores, config().releases.active], [3, slot]);
  });

  it('is taken over from a script that was killed', async () => {
    const { path, script, config } = project();
    const child = script(
      `await stack.edit(() => { console.log('editing'); return new Promise((end) => setTimeout(end, 60000)); });`,
    );
    await firstLine(child);
    child.kill('SIGKILL');
    assert.equal(await setRelease(path, { talos: 'v1.13.99' }), config().releases.active);
  });

  it('leaves Ctrl-C to a script that handles it once', async () => {
    const child = project().script(`
      const timer = setTimeout(() => process.exit(9), 60000);
      process.once('SIGINT', () => setTimeout(() => clearTimeout(timer), 200));
      await stack.edit((file) => void (file.roles.worker.cores = 3));
      console.log('edited');`);
    await firstLine(child);
    child.kill('SIGINT');
    assert.deepEqual(await exitOf(child), [0, null]);
  });
});
