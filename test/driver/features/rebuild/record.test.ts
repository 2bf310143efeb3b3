import assert from 'node:assert/strict';
import { existsSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { RecordFile, type RebuildRecord } from '../../../../driver/features/rebuild/record';
import { temporaryFolder } from '../../../tools/fakes';

describe('the record of an unfinished rebuild', () => {
  const folder = temporaryFolder();
  let file: RecordFile;
  const record: RebuildRecord = {
    v: 1,
    authority: 'abc',
    begun: true,
    since: 1,
    made: ['w1'],
    kept: ['w1'],
    kubeconfig: 'clusters: []',
    snapshot: { file: '/backup/etcd.db', sha256: 'def' },
  };

  beforeEach(() => {
    file = new RecordFile(folder.path, 'prod');
  });

  it('can be read back, only by its owner, until it is removed', () => {
    assert.equal(file.read('abc'), undefined);
    file.write(record);
    assert.equal(statSync(file.path).mode & 0o777, 0o600);
    assert.equal(statSync(dirname(file.path)).mode & 0o777, 0o700);
    assert.deepEqual(file.read('abc'), record);
    file.write({ ...record, made: ['w1', 'w2'] });
    assert.deepEqual(file.read('abc')?.made, ['w1', 'w2']);
    assert.deepEqual(readdirSync(dirname(file.path)), ['prod.json']);
    file.remove();
    assert.equal(existsSync(file.path), false);
  });

  it('is ignored if it has other Talos secrets', () => {
    file.write(record);
    assert.equal(file.read('other'), undefined);
  });

  it('keeps only the snapshot of a teardown, and no credentials', () => {
    file.write(record);
    assert.deepEqual(file.pendingSnapshot(), { file: '/backup/etcd.db', begun: true });
    file.reset('abc', { file: '/backup/last.db', sha256: '123' });
    assert.deepEqual(file.pendingSnapshot(), { file: '/backup/last.db', begun: false });
    const { made, kept, kubeconfig } = file.read('abc') ?? {};
    assert.deepEqual([made, kept, kubeconfig], [[], [], undefined]);
  });

  it('is removed by a teardown without a snapshot', () => {
    file.write(record);
    file.reset('abc', undefined);
    assert.equal(existsSync(file.path), false);
  });

  it('stops the command if it is damaged, and names the file', () => {
    file.write(record);
    for (const text of ['{', '{"v":2}', JSON.stringify({ ...record, more: 1 })]) {
      writeFileSync(file.path, text);
      assert.throws(() => file.read('abc'), /prod\.json: .* damaged/);
      assert.throws(() => file.pendingSnapshot(), /delete the file/);
      assert.equal(file.peek(), undefined);
    }
  });
});
