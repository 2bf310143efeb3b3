import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeAdoption } from '../../../../driver/features/adopt/write';
import { saveAccess } from '../../../../driver/features/init/save';
import { scaffold } from '../../../../driver/features/init/scaffold';

describe('adopt: writing the result', () => {
  const environment = process.env;
  let directory: string;

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'adopt-write-'));
    process.env = { PULUMI_HOME: directory };
  });

  afterEach(() => {
    process.env = environment;
    rmSync(directory, { recursive: true });
  });

  it('leaves every file as it was if the stack cannot be opened', async () => {
    const files = { '.gitignore': 'mine\n', 'Pulumi.home.yaml': 'encryptionsalt: lost\nconfig: { a: b }\n' };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const project = { directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') };
    const adoption = {
      stackFile: 'config: {}\n',
      plaintexts: new Map<string, string>(),
      deployment: { version: 3, deployment: {} },
    };
    const prepare = (): string[] => {
      saveAccess(project, 'token');
      return scaffold(directory);
    };
    await assert.rejects(
      writeAdoption(project, adoption, { overwrite: true, prepare }),
      /No folder or S3 bucket is set for the state/,
    );
    const found = readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]);
    assert.deepEqual(Object.fromEntries(found), files);
  });
});
