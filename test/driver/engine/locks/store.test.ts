import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { lockOwnerState } from '../../../../driver/engine/locks/owner';
import { filesAt } from '../../../../driver/engine/locks/files';
import { StackLocks } from '../../../../driver/engine/locks/store';
import { ownProcessLabel } from '../../../../driver/run/actor';
import { temporaryFolder } from '../../../tools/fakes';

describe('locks in a folder', () => {
  const root = temporaryFolder();
  const folder = '.pulumi/locks/organization/demo/prod';

  function write(name: string, content: object | string): void {
    mkdirSync(join(root.path, folder), { recursive: true });
    const text = typeof content === 'string' ? content : JSON.stringify(content);
    writeFileSync(join(root.path, folder, name), text);
  }

  const store = () => new StackLocks(filesAt({ kind: 'file', directory: root.path }), folder);
  const owner = { pid: 7, username: 'ops', hostname: 'desk' };

  it('are none when the folder does not exist', async () => {
    assert.deepEqual(await store().list(), []);
  });

  it('are read oldest first, without the attribute files that the CLI writes', async () => {
    write('b.json', { ...owner, timestamp: '2026-11-21T15:00:00.123456789+01:00' });
    write('a.json', { ...owner, pid: 8, timestamp: '2026-11-21T15:00:00Z' });
    write('b.json.attrs', '{}');
    const locks = await store().list();
    assert.deepEqual(
      locks.map(({ pid, user, host, since }) => [pid, user, host, since.toISOString()]),
      [
        [7, 'ops', 'desk', '2026-11-21T14:00:00.123Z'],
        [8, 'ops', 'desk', '2026-11-21T15:00:00.000Z'],
      ],
    );
  });

  it('are removed one by one', async () => {
    write('a.json', { ...owner, timestamp: '2026-11-21T15:00:00Z' });
    write('b.json', { ...owner, timestamp: '2026-11-21T16:00:00Z' });
    const [first] = await store().list();
    assert.ok(first);
    await store().remove(first);
    assert.deepEqual(readdirSync(join(root.path, folder)), ['b.json']);
  });

  it('can be taken by this process, in the format of the CLI', async () => {
    const own = await store().add();
    const [found] = await store().list();
    assert.deepEqual([found?.id, found?.pid], [own.id, process.pid]);
    assert.equal(lockOwnerState(own), 'at work');
    await store().remove(own);
    assert.deepEqual(await store().list(), []);
  });

  it('can be taken in a container whose user has no account', async () => {
    const login = mock.method(os, 'userInfo', () => {
      throw new Error('uv_os_get_passwd returned ENOENT');
    });
    try {
      assert.equal((await store().add()).user, `uid${process.getuid?.() ?? ''}`);
      assert.match(ownProcessLabel(), /^uid\d+@/);
    } finally {
      login.mock.restore();
    }
  });

  it('are reported with their whole path when damaged', async () => {
    write('a.json', '{"pid":');
    const message = new RegExp(`^${RegExp.escape(join(root.path, folder, 'a.json'))} is not a lock.*delete that file`);
    await assert.rejects(store().list(), { name: 'CommandError', message });
  });
});
