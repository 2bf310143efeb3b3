import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { REPOSITORY } from '../../support/stack-files';

describe('a module of a linked package that is loaded late', () => {
  const BEFORE = {
    'a secret has passed through a pipe': `require('@prox-ops/operations/clients/secretPipes').withSecretPipe('', async () => {})`,
    'the output was found to be a pipe': `require('./build/driver/run/outOfGit').keepRedirectionOutOfGit(1)`,
  };

  for (const [what, code] of Object.entries(BEFORE))
    it(`has its one real path after ${what}`, () => {
      const script = `Promise.resolve(${code}).then(() => console.log(require.resolve('@prox-ops/operations/clients/kubernetes')))`;
      const path = execFileSync(process.execPath, ['-e', script], { cwd: REPOSITORY, encoding: 'utf8' }).trim();
      assert.equal(path, realpathSync.native(path));
    }).timeout(60_000);
});
