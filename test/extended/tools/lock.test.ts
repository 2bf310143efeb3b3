import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withLock } from '../../../tools/lock';
import { temporaryFolder } from '../../tools/fakes';

const BLOCKED_HOLDER = `require(process.argv[1]).withLock(process.argv[2], {}, () => {
  require('node:fs').writeSync(1, 'locked');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60_000);
});`;

describe('the lock of another process', () => {
  const folder = temporaryFolder();

  it('lasts while its event loop is blocked, and is taken over after it is killed', async () => {
    const path = join(folder.path, 'tool');
    const args = ['--require', 'tsx/cjs', '-e', BLOCKED_HOLDER, require.resolve('../../../tools/lock'), path];
    const holder = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    await once(holder.stdout, 'data');
    const afterKill = withLock(path, {}, () => Promise.resolve(holder.killed));
    await sleep(7_000);
    holder.kill('SIGKILL');
    assert.equal(await afterKill, true);
  }).timeout(60_000);
});
