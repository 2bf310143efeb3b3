import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keptBackup, lastBackup } from '../../../../driver/features/backup/lastBackup';

describe('the backup that verify counts as an etcd snapshot', () => {
  const before = process.env.PULUMI_BACKEND_URL;
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'prox-ops-last-backup-'));
    process.env.PULUMI_BACKEND_URL = `file://${directory}`;
  });

  afterEach(() => {
    if (before === undefined) delete process.env.PULUMI_BACKEND_URL;
    else process.env.PULUMI_BACKEND_URL = before;
    rmSync(directory, { recursive: true });
  });

  it('is the last one, as long as its file exists', async () => {
    const project = { directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') };
    const last = { address: join(directory, 'home.age'), created: '2026-01-01T00:00:00.000Z' };
    await lastBackup(project).write(last);
    assert.equal(await keptBackup(project), undefined);
    writeFileSync(last.address, '');
    assert.deepEqual(await keptBackup(project), last);
  });
});
