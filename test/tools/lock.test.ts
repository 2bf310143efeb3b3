import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { withLock } from '../../tools/lock';
import { temporaryFolder } from './fakes';

describe('lock', () => {
  const folder = temporaryFolder();
  const directory = () => join(folder.path, 'lock');

  function claimOf(pid: number | undefined, started: string): void {
    mkdirSync(directory(), { recursive: true });
    writeFileSync(join(directory(), `${pid}.${started}.left-behind`), '');
  }

  it('is held by only one process at a time', async () => {
    let inside = 0;
    const work = async () => {
      assert.equal(++inside, 1);
      await turn();
      inside--;
    };
    await Promise.all(Array.from({ length: 5 }, () => withLock(directory(), {}, work)));
    assert.deepEqual(readdirSync(directory()), []);
  });

  it('is released when the work fails', async () => {
    const failing = withLock(directory(), {}, () => Promise.reject(new Error('broken')));
    await assert.rejects(failing, /broken/);
    assert.deepEqual(readdirSync(directory()), []);
  });

  it('is taken over from a dead process', async () => {
    claimOf(spawnSync(process.execPath, ['-e', '0']).pid, 'unknown');
    const onWait = () => assert.fail('waited for a dead process');
    assert.equal(await withLock(directory(), { onWait }, () => Promise.resolve('done')), 'done');
    assert.deepEqual(readdirSync(directory()), []);
  });

  it('is taken over when the process id was reused', async () => {
    claimOf(process.ppid, '1');
    const onWait = () => assert.fail('waited for a process that does not hold the lock');
    assert.equal(await withLock(directory(), { onWait }, () => Promise.resolve('done')), 'done');
  });

  it('reports the process that holds it once, and waits until it is released', async () => {
    claimOf(process.ppid, 'unknown');
    const waitedFor: number[] = [];
    const onWait = (pid: number) => {
      waitedFor.push(pid);
      setTimeout(() => rmSync(directory(), { recursive: true }), 700);
    };
    await withLock(directory(), { onWait }, () => Promise.resolve());
    assert.deepEqual(waitedFor, [process.ppid]);
  });
});
