import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { baseOf } from '../../../lab/cli/stack-file.js';
import { defaultDirectory, LabDirectory } from '../../../lab/daemon/directory.js';
import { EXIT } from '../../../lab/daemon/errors.js';
import { isAlive } from '../../../lab/daemon/alive.js';
import { labState } from '../../../lab/daemon/record.js';
import type { LabStatus } from '../../../lab/daemon/status.js';
import { labStackFile } from '../../../lab/inventory/project.js';
import { LabNetwork } from '../../../lab/world/network.js';
import { testBase } from '../../support/network';
import { REPOSITORY } from '../../support/stack-files';

const LAB = join(REPOSITORY, 'lab', 'bin', 'prox-ops-lab.js');
const BASE = String(testBase(109));

describe('prox-ops lab process', () => {
  let root: string;
  let env: NodeJS.ProcessEnv;
  let directory: LabDirectory;
  let stackFile: string;

  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-cli-'));
    env = { ...process.env, XDG_STATE_HOME: root };
    directory = directoryOf('lab');
    stackFile = join(root, 'Pulumi.lab.yaml');
    writeFileSync(stackFile, labStackFile({ repository: REPOSITORY, network: new LabNetwork(20) }));
    const { exitCode, err } = await up('--base', BASE);
    assert.equal(exitCode, EXIT.done, err);
  });

  after(() => {
    const found = labState(directory);
    if (found.state === 'running') process.kill(found.record.pid, 'SIGKILL');
    rmSync(root, { recursive: true });
  });

  const run = async (...args: string[]): Promise<{ exitCode: number; out: string; err: string }> => {
    try {
      const { stdout, stderr } = await promisify(execFile)(process.execPath, [LAB, ...args], { env });
      return { exitCode: EXIT.done, out: stdout, err: stderr };
    } catch (error) {
      const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
      return { exitCode: code, out: stdout, err: stderr };
    }
  };

  const up = (...args: string[]) => run('up', '--stack-file', stackFile, ...args);
  const directoryOf = (name: string) => new LabDirectory(defaultDirectory(name, REPOSITORY, env));

  const status = async (): Promise<LabStatus> => JSON.parse((await run('status', '--json')).out) as LabStatus;

  it('keeps running after the command that started it has ended', async () => {
    const { pid, hosts, monitor } = await status();
    assert.equal(isAlive(pid), true);
    assert.deepEqual(
      hosts.map(({ name, address }) => `${name} ${address}`),
      ['baldar 10', 'heimdall 11', 'odin 12', 'thor 13'].map((host) => host.replace(' ', ` 127.${BASE}.66.`)),
    );
    assert.equal(monitor.armed, null);
    assert.equal((await run('monitor')).exitCode, EXIT.unproven);
  });

  it('writes its addresses to the stack file', () => {
    assert.equal(baseOf(stackFile), Number(BASE));
  });

  it('refuses to start twice, or on addresses that are in use', async () => {
    const { pid } = await status();
    const second = await up('--base', BASE);
    assert.equal(second.exitCode, EXIT.occupied);
    assert.match(second.err, new RegExp(`already running: process ${pid} `));
    const other = await up('--base', BASE, '--name', 'other');
    assert.equal(other.exitCode, EXIT.occupied);
    // Node names its process after the main thread.
    const name = readFileSync(`/proc/${pid}/comm`, 'utf8').trim();
    assert.match(other.err, new RegExp(`process ${pid} \\(${name}\\) uses 127\\.${BASE}\\.0\\.1:7443`));
    assert.equal(labState(directoryOf('other')).state, 'absent');
  });

  it('prints shell variables without secrets', async () => {
    const { out } = await run('env');
    const token = readFileSync(directory.proxmoxToken, 'utf8').trim();
    assert.ok(!out.includes(token.split('=')[1] ?? token));
    const script = `${out}\nprintf '%s %s' "$PROXMOX_VE_API_TOKEN" "$(command -v pulumi-language-nodejs)"`;
    const { stdout } = await promisify(execFile)('sh', ['-c', script], { env });
    assert.match(stdout, new RegExp(`^${token} .*/lab/launchers/pulumi-language-nodejs$`));
  });

  it('sets, shows and clears faults, and rejects unknown ones', async () => {
    assert.match((await run('fault', 'set', 'never-boot', 'k8s-work-1')).err, /did you mean never-boots\?/);
    const unknown = await run('fault', 'set', 'never-boots', 'k8s-work-99');
    assert.equal(unknown.exitCode, EXIT.usage);
    assert.match(unknown.err, /unknown node 'k8s-work-99'; did you mean k8s-work-\d/);
    assert.equal((await run('fault', 'set', 'never-boots', 'k8s-work-1', '--count', '2')).exitCode, EXIT.done);
    assert.deepEqual((await status()).faults, [{ name: 'never-boots', subject: 'k8s-work-1', left: 2 }]);
    assert.match((await run('fault', 'clear')).out, /^cleared: never-boots k8s-work-1 \(2 left\)\n$/);
  });

  it('reports when it was killed, and can be started again', async () => {
    process.kill((await status()).pid, 'SIGKILL');
    const gone = await run('status');
    assert.equal(gone.exitCode, EXIT.notRunning);
    assert.match(gone.err, /crashed or was killed/);
    assert.equal((await up('--base', BASE)).exitCode, EXIT.done);
  });

  it('stops everything it started on down, and deletes its credentials', async () => {
    const { pid } = await status();
    assert.equal((await run('down')).exitCode, EXIT.done);
    assert.equal(isAlive(pid), false);
    assert.equal(labState(directory).state, 'absent');
    assert.throws(() => readFileSync(directory.proxmoxToken), /ENOENT/);
  });
});
