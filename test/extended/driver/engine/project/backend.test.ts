import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { requireBackend } from '../../../../../driver/engine/project/backend';
import { savedAccess, useSavedAccess } from '../../../../../driver/engine/access/savedAccess';
import { REPOSITORY } from '../../../../support/stack-files';
import { temporaryFolder } from '../../../../tools/fakes';

describe('the state backend', () => {
  const project = temporaryFolder();
  const write = (file: string, text: string) => writeFileSync(join(project.path, file), text);
  const check = (url: string) => () =>
    requireBackend(project.path, { PULUMI_HOME: project.path, PULUMI_BACKEND_URL: url });

  it('is that of the variable, else of the project, else of the login', () => {
    const chosen = (env = {}) => requireBackend(project.path, { PULUMI_HOME: project.path, ...env }).url;
    assert.throws(chosen, {
      exitCode: 2,
      message: /state\. Set PULUMI_BACKEND_URL, or backend\.url in Pulumi\.yaml\.$/,
    });
    write('credentials.json', '{"current": "file://login"}');
    assert.equal(chosen(), 'file://login');
    write('Pulumi.yaml', 'backend: { url: "s3://project" }');
    assert.equal(chosen(), 's3://project');
    assert.equal(chosen({ PULUMI_BACKEND_URL: 'file://variable' }), 'file://variable');
  });

  it('may be any that Pulumi has, and another one is refused without its password', () => {
    for (const url of ['file://~', 's3://a', 'gs://a', 'azblob://a', 'postgres://db/a', 'https://pulumi.example'])
      assert.doesNotThrow(check(url));
    assert.throws(check('mysql://me:p@ss@db/states?password=word'), /like mysql:\/\/db\/states\. /);
  });

  it('is refused before a command writes a file', () => {
    write('Pulumi.yaml', 'name: prox-ops');
    copyFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), join(project.path, 'Pulumi.prod.yaml'));
    // Pulumi does not know this kind of address either, so it could not connect.
    const env = { ...process.env, PULUMI_HOME: project.path, PULUMI_BACKEND_URL: 'other://states' };
    for (const command of ['up -s prod', 'roll -y -s prod', 'destroy -y -s prod', 'init -s new', 'adopt -s new']) {
      const args = [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...command.split(' ')];
      const { status, stderr } = spawnSync(process.execPath, args, { cwd: project.path, env, encoding: 'utf8' });
      assert.match(stderr, /^prox-ops: .*other:\/\/states.*PULUMI_BACKEND_URL/, command);
      assert.equal(status, 2);
    }
    assert.deepEqual(readdirSync(project.path).sort(), ['Pulumi.prod.yaml', 'Pulumi.yaml']);
  });

  it('is that of the project only once the saved state was moved', () => {
    const { state, passphrase } = savedAccess(project.path, 'home');
    mkdirSync(state, { recursive: true });
    writeFileSync(passphrase, '');
    write('Pulumi.yaml', 'backend: { url: "s3://project" }');
    const chosen = () => {
      const env = { PULUMI_HOME: project.path };
      useSavedAccess(project.path, 'home', env);
      return requireBackend(project.path, env).url;
    };
    assert.equal(chosen(), `file://${state}`);
    rmSync(state, { recursive: true });
    assert.equal(chosen(), 's3://project');
  });
});
