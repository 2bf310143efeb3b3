import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { withLock } from '../../tools/lock';
import { temporaryFolder } from './fakes';

describe('lock', () => {
  const folder = temporaryFolder();
  const path = () => join(folder.path, 'tool');

  it('has only one holder at a time', async () => {
    let inside = 0;
    const work = async () => {
      assert.equal(++inside, 1);
      await sleep(20);
      inside--;
    };
    await Promise.all(Array.from({ length: 5 }, () => withLock(path(), {}, work)));
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('is released when the work fails', async () => {
    const failing = withLock(path(), {}, () => Promise.reject(new Error('broken')));
    await assert.rejects(failing, /broken/);
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('is taken over when it is abandoned, even if the process id was reused', async () => {
    mkdirSync(`${path()}.lock`);
    utimesSync(`${path()}.lock`, 0, 0);
    writeFileSync(`${path()}.pid`, String(process.ppid));
    const onWait = () => assert.fail('waited for a process that does not hold the lock');
    assert.equal(await withLock(path(), { onWait }, () => Promise.resolve('done')), 'done');
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('is taken over when it is dated in the future, and no one renews it', async function () {
    this.timeout(120_000);
    const nextYear = Date.now() / 1000 + 365 * 86_400;
    mkdirSync(`${path()}.lock`);
    utimesSync(`${path()}.lock`, nextYear, nextYear);
    assert.equal(await withLock(path(), {}, () => Promise.resolve('done')), 'done');
  });

  it('reports the process that holds it once, and waits until it is released', async () => {
    const waitedFor: number[] = [];
    const { waiting } = await withLock(path(), {}, async () => {
      const waiting = withLock(path(), { onWait: (pid) => waitedFor.push(pid) }, () => Promise.resolve());
      await sleep(700);
      return { waiting };
    });
    await waiting;
    assert.deepEqual(waitedFor, [process.pid]);
  });
});
