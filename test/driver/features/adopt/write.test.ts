import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { privateFolderUndo } from '../../../../driver/features/init/privateFolder';
import { writeAdoption } from '../../../../driver/features/adopt/write';
import { saveAccess } from '../../../../driver/features/init/save';
import { scaffold } from '../../../../driver/features/init/scaffold';
import { restoredEnvironment } from '../../../tools/fakes';
import { emptyProject } from '../backup/sample';

describe('adopt: writing the result', () => {
  const project = emptyProject();
  const home = emptyProject();
  restoredEnvironment();

  it('leaves every file as it was if the stack cannot be opened', async () => {
    const { directory } = project;
    process.env = { PULUMI_HOME: directory, XDG_STATE_HOME: home.directory };
    const files = { '.gitignore': 'mine\n', 'Pulumi.home.yaml': 'encryptionsalt: lost\nconfig: { a: b }\n' };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const adoption = {
      stackFile: 'config: {}\n',
      patchFiles: new Map([['patches/crds.yaml', 'cluster: {}\n']]),
      plaintexts: new Map<string, string>(),
      deployment: { version: 3, deployment: {} },
    };
    const prepare = (): string[] => {
      saveAccess(project, 'token');
      return scaffold(directory);
    };
    await assert.rejects(
      writeAdoption(project, adoption, { overwrite: true, prepare, undo: privateFolderUndo(project.directory) }),
      /No backend is set/,
    );
    const found = readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]);
    assert.deepEqual(Object.fromEntries(found), files);
    assert.deepEqual(readdirSync(join(home.directory, 'prox-ops/projects')), []);
  });
});
