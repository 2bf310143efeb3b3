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

  it('keeps only the credentials when it is reset', () => {
    file.reset();
    file.write(record);
    assert.equal(file.pendingSnapshot(), '/backup/etcd.db');
    file.reset();
    assert.equal(file.pendingSnapshot(), undefined);
    const { begun, made, kept, kubeconfig } = file.read('abc') ?? {};
    assert.deepEqual([begun, made, kept, kubeconfig], [false, [], [], 'clusters: []']);
  });

  it('stops the command if it is damaged, and names the file', () => {
    file.write(record);
    for (const text of ['{', '{"v":2}', JSON.stringify({ ...record, more: 1 })]) {
      writeFileSync(file.path, text);
      assert.throws(() => file.read('abc'), /prod\.json: .* damaged/);
      assert.throws(() => file.pendingSnapshot(), /delete the file/);
    }
  });
});
