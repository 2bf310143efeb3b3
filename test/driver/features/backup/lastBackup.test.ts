import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { keptBackup, lastBackup } from '../../../../driver/features/backup/lastBackup';
import { restoredEnvironment } from '../../../tools/fakes';
import { emptyProject } from './sample';

describe('the backup that verify counts as an etcd snapshot', () => {
  const project = emptyProject();
  restoredEnvironment();

  it('is the last one, as long as its file exists', async () => {
    process.env.PULUMI_BACKEND_URL = `file://${project.directory}`;
    const last = { address: join(project.directory, 'home.age'), created: '2026-01-01T00:00:00.000Z' };
    await lastBackup(project).write(last);
    assert.equal(await keptBackup(project), undefined);
    writeFileSync(last.address, '');
    assert.deepEqual(await keptBackup(project), last);
  });
});
