import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { requireBackend, requireLockableBackend } from '../../../driver/engine/backend';
import { savedAccess, useSavedAccess } from '../../../driver/engine/savedAccess';
import { REPOSITORY } from '../../support/stack-files';

describe('the state backend', () => {
  let project: string;
  beforeEach(() => (project = mkdtempSync(join(tmpdir(), 'prox-ops-backend-'))));
  afterEach(() => rmSync(project, { recursive: true }));
  const write = (file: string, text: string) => writeFileSync(join(project, file), text);
  const check = (url: string) => () =>
    requireLockableBackend(project, { PULUMI_HOME: project, PULUMI_BACKEND_URL: url });

  it('is that of the variable, else of the project, else of the login', () => {
    const chosen = (env = {}) => requireBackend(project, { PULUMI_HOME: project, ...env }).url;
    assert.throws(chosen, /No folder or S3 bucket is set for the state. Pulumi would use Pulumi Cloud/);
    write('credentials.json', '{"current": "file://login"}');
    assert.equal(chosen(), 'file://login');
    write('Pulumi.yaml', 'backend: { url: "s3://project" }');
    assert.equal(chosen(), 's3://project');
    assert.equal(chosen({ PULUMI_BACKEND_URL: 'file://variable' }), 'file://variable');
  });

  it('is refused with the reason, and without its password, unless it is a folder or S3', () => {
    for (const url of ['file://~', 's3://states']) assert.doesNotThrow(check(url));
    for (const url of ['gs://states', 'azblob://states'])
      assert.throws(check(url), /cannot take that lock.*docs\/state\.md#move-the-state-into-a-bucket/);
    assert.throws(check('https://pulumi.example'), /found Pulumi Cloud at/);
    assert.throws(check('postgres://me:p@ss@db/states?password=word'), /found postgres:\/\/db\/states\. /);
  });

  it('is refused before a command writes a file', () => {
    write('Pulumi.yaml', 'name: prox-ops');
    copyFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), join(project, 'Pulumi.prod.yaml'));
    // Pulumi does not know this kind of address either, so it could not connect.
    const env = { ...process.env, PULUMI_HOME: project, PULUMI_BACKEND_URL: 'other://states' };
    for (const command of ['up -s prod', 'roll -y -s prod', 'destroy -y -s prod', 'init -s new', 'adopt -s new']) {
      const args = [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...command.split(' ')];
      const { status, stderr } = spawnSync(process.execPath, args, { cwd: project, env, encoding: 'utf8' });
      assert.match(stderr, /^prox-ops: State backend \(PULUMI_BACKEND_URL\): expected file:\/\/ or s3:\/\//, command);
      assert.equal(status, 2);
    }
    assert.deepEqual(readdirSync(project).sort(), ['Pulumi.prod.yaml', 'Pulumi.yaml']);
  });

  it('is that of the project only once the saved state was moved', () => {
    const { state, passphrase } = savedAccess(project, 'home');
    mkdirSync(state, { recursive: true });
    writeFileSync(passphrase, '');
    write('Pulumi.yaml', 'backend: { url: "s3://project" }');
    const chosen = () => {
      const env = { PULUMI_HOME: project };
      useSavedAccess(project, 'home', env);
      return requireBackend(project, env).url;
    };
    assert.equal(chosen(), `file://${state}`);
    rmSync(state, { recursive: true });
    assert.equal(chosen(), 's3://project');
  });
});
