import assert from 'node:assert/strict';
import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readStackFile, setRelease } from '../../../driver/stack/stackFile';
import { REPOSITORY } from '../../support/stack-files';
import { emptyProject } from '../features/backup/sample';

describe('setRelease', () => {
  const project = emptyProject();
  let file: string;

  beforeEach(async () => {
    file = project.stackFile;
    await copyFile(join(REPOSITORY, 'test/fixtures/valid/small.yaml'), file);
  });

  it('fixes the contract of the machine configurations, which later releases do not change', async () => {
    const before = await readStackFile(file);
    assert.equal(before.talos.contract, undefined);
    await setRelease(file, { talos: 'v1.13.10' });
    assert.equal((await readStackFile(file)).talos.contract, 'v1.12');
    await setRelease(file, { talos: 'v1.14.8' });
    assert.equal((await readStackFile(file)).talos.contract, 'v1.12');
  });

  it('reports an incomplete version as a problem of the stack file, which it does not change', async () => {
    const before = await readFile(file, 'utf8');
    await assert.rejects(setRelease(file, { talos: '1.13' }), /1 problem:\n.*talos: .*"1\.13"/);
    assert.equal(await readFile(file, 'utf8'), before);
  });
});
