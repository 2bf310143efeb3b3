import assert from 'node:assert/strict';
import { join } from 'node:path';
import { keyBackupCheck, noteKeyBackup } from '../../../../driver/features/backup/keyBackup';
import { lastBackup } from '../../../../driver/features/backup/lastBackup';
import { certificateOf, type SecretsBundle } from '../../../../driver/features/secrets/bundle';
import type { CheckRound } from '@prox-ops/operations/cluster/check';
import { someSecrets } from '../../../support/secrets-bundle';
import { restoredEnvironment } from '../../../tools/fakes';
import { emptyProject } from './sample';

describe('the check of verify for a backup of the keys', () => {
  const project = emptyProject();
  restoredEnvironment();
  let bundle: SecretsBundle;
  let rotated: SecretsBundle;

  before(async () => {
    bundle = await someSecrets();
    rotated = { ...bundle, certs: { ...bundle.certs, k8s: bundle.certs.etcd } };
  });
  beforeEach(() => void (process.env.PULUMI_BACKEND_URL = `file://${project.directory}`));

  const check = async (keys = bundle, created?: Date) =>
    JSON.stringify(
      await keyBackupCheck(project, () => Promise.resolve({ bundle: keys, created })).run({} as CheckRound),
    );
  const afterKeys = (hours: number) =>
    new Date(certificateOf(bundle.certs.os.crt).validFromDate.getTime() + hours * 3_600_000);

  it('fails without one, and says how to save one', async () => {
    assert.match(await check(), /"fail".*no backup of them is known.*prox-ops backup FILE/);
  });

  it('passes with one that was moved to another machine, until a CA is rotated', async () => {
    await noteKeyBackup(project, bundle, '/mnt/usb/home.age');
    assert.match(await check(), /"pass".*home\.age.*not on this machine now/);
    assert.match(await check(rotated), /"fail".*home\.age has earlier secrets/);
  });

  it('does not count what is lost with the state, nor forget an archive because of it', async () => {
    const withState = [
      's3://states/.pulumi/prox-ops/home/backups/1.age',
      join(project.directory, '.prox-ops', '1.age'),
    ];
    for (const address of withState) {
      await noteKeyBackup(project, bundle, address);
      await lastBackup(project).write({ address, created: afterKeys(5).toISOString() });
      assert.match(await check(), /"fail"/);
    }
    await noteKeyBackup(project, bundle, 's3://backups/home.age');
    await noteKeyBackup(project, bundle, withState[0]!);
    assert.match(await check(), /"pass".*s3:\/\/backups\/home\.age/);
  });

  it('counts the archive of an earlier release only if it is younger than the keys', async () => {
    const saveAt = (hours: number) =>
      lastBackup(project).write({ address: '/mnt/home.age', created: afterKeys(hours).toISOString() });
    await saveAt(-1);
    assert.match(await check(), /"fail".*earlier secrets/);
    await saveAt(1);
    assert.match(await check(), /"pass"/);
    assert.match(await check(bundle, afterKeys(2)), /"fail"/);
  });
});
