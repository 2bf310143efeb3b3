import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { refuseUnfinishedRebuild } from '../../config/run/rebuildRecord';
import { RecordFile } from '../../driver/features/rebuild/record';

describe('the bootstrap of an empty etcd', () => {
  const snapshot = { file: '/backups/etcd.db', sha256: 'ab' };
  const record = { v: 1 as const, authority: 'ca', since: 0, made: [], kept: [] };
  let project: string;
  beforeEach(() => void (project = mkdtempSync(join(tmpdir(), 'rebuild-'))));
  afterEach(() => rmSync(project, { recursive: true }));

  it('is refused while a rebuild from a snapshot is unfinished', () => {
    new RecordFile(project, 'home').write({ ...record, begun: true, snapshot });
    assert.throws(() => refuseUnfinishedRebuild(project, 'home'), /from \/backups\/etcd\.db.*prox-ops rebuild$/);
    assert.doesNotThrow(() => refuseUnfinishedRebuild(project, 'staging'));
  });

  it('is allowed in a rebuild without a snapshot, and before a rebuild has begun', () => {
    for (const more of [{ begun: true }, { begun: false, snapshot }]) {
      new RecordFile(project, 'home').write({ ...record, ...more });
      assert.doesNotThrow(() => refuseUnfinishedRebuild(project, 'home'));
    }
  });
});
