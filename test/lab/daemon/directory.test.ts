import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeCredentials } from '../../../lab/daemon/credentials.js';
import { defaultDirectory, LabDirectory } from '../../../lab/daemon/directory.js';
import { EXIT } from '../../../lab/daemon/errors.js';
import { exportLines, labEnvironment, resolveEnvironment } from '../../../lab/daemon/environment.js';
import { endLeftovers } from '../../../lab/daemon/leftovers.js';
import { checkPorts } from '../../../lab/daemon/ports.js';
import { isAlive, processStart } from '../../../lab/daemon/alive.js';
import { claim, labState, release } from '../../../lab/daemon/record.js';
import { productionInventory } from '../../../lab/inventory/production.js';
import { freeNetwork } from '../../../lab/cli/free-network.js';
import { LabNetwork } from '../../../lab/world/network.js';
import { testBase, testNetwork } from '../../support/network';

describe('lab directory', () => {
  let root: string;
  let directory: LabDirectory;
  const children: ChildProcess[] = [];

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-lab-'));
    directory = new LabDirectory(join(root, 'lab'));
  });

  afterEach(() => {
    for (const child of children.splice(0)) child.kill('SIGKILL');
    rmSync(root, { recursive: true, force: true });
  });

  /** Starts an idle process with the given working directory. */
  const idle = async (cwd: string): Promise<ChildProcess & { pid: number }> => {
    const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1e6); console.log("up")'], { cwd });
    children.push(child);
    await once(child.stdout, 'data');
    assert.ok(child.pid);
    return Object.assign(child, { pid: child.pid });
  };

  it('is in XDG_STATE_HOME, or in ~/.local/state', () => {
    const below = /^\/state\/prox-ops\/labs\/prox-ops-[0-9a-f]{8}\/x$/;
    assert.match(defaultDirectory('x', '/src/prox-ops', { XDG_STATE_HOME: '/state' }), below);
    assert.match(defaultDirectory('x', '/src/prox-ops', {}), /\/\.local\/state\/prox-ops\/labs\/prox-ops-\w+\/x$/);
  });

  it('differs between checkouts', () => {
    const of = (checkout: string): string => defaultDirectory('lab', checkout, { XDG_STATE_HOME: '/state' });
    assert.equal(of('/a/prox-ops'), of('/a/prox-ops'));
    assert.notEqual(of('/a/prox-ops'), of('/b/prox-ops'));
  });

  it('is readable only for its owner, like the secrets in it', async () => {
    directory.create();
    directory.clear();
    const { proxmoxToken } = await makeCredentials(directory);
    assert.match(proxmoxToken, /^prox-ops@pve!lab=[0-9a-f-]{36}$/);
    assert.equal(readFileSync(directory.proxmoxToken, 'utf8').trim(), proxmoxToken);
    assert.equal(statSync(directory.path).mode & 0o777, 0o700);
    for (const file of [directory.proxmoxToken, directory.controlToken, directory.passphrase]) {
      assert.equal(statSync(file).mode & 0o777, 0o600, file);
    }
  });

  it('refuses a folder with other files', () => {
    mkdirSync(directory.path);
    writeFileSync(join(directory.path, 'thesis.tex'), 'x');
    assert.throws(() => directory.create(), /has files that no lab wrote/);
    assert.ok(existsSync(join(directory.path, 'thesis.tex')));
  });

  it('deletes the state of an earlier lab', () => {
    directory.create();
    directory.clear();
    writeFileSync(join(directory.state, 'stack.json'), '{}');
    directory.create();
    directory.clear();
    assert.ok(!existsSync(join(directory.state, 'stack.json')));
  });

  it('can be claimed by only one process, which the error names', () => {
    directory.create();
    claim(directory, 'lab', 20);
    assert.throws(
      () => claim(directory, 'lab', 20),
      new RegExp(`'lab' is already running: process ${process.pid} on 127\\.20\\.0\\.0/16.*npx prox-ops lab down`),
    );
    release(directory);
    assert.equal(labState(directory).state, 'absent');
  });

  it('detects that the lab process ended, even when its process id was reused', () => {
    directory.create();
    const record = claim(directory, 'lab', 20);
    directory.write(directory.record, JSON.stringify({ ...record, processStart: '1' }));
    assert.equal(labState(directory).state, 'dead');
    claim(directory, 'lab', 20);
    assert.equal(labState(directory).state, 'running');
  });

  it('kills the processes that a killed lab left running', async () => {
    directory.create();
    directory.clear();
    const etcd = await idle(directory.kubernetes);
    const start = processStart(etcd.pid);
    writeFileSync(join(directory.kubernetes, 'etcd.pid'), `${etcd.pid}\n`);
    assert.deepEqual(await endLeftovers(directory), [{ program: 'etcd', pid: etcd.pid }]);
    assert.equal(isAlive(etcd.pid, start), false);
    assert.ok(!existsSync(join(directory.kubernetes, 'etcd.pid')));
  });

  it('does not kill a process that reuses a recorded id', async () => {
    directory.create();
    directory.clear();
    const other = await idle(root);
    writeFileSync(join(directory.kubernetes, 'etcd.pid'), `${other.pid}\n`);
    assert.deepEqual(await endLeftovers(directory), []);
    assert.equal(isAlive(other.pid), true);
  });
});

describe('lab ports', () => {
  it('are reported with the process that uses them', async () => {
    const network = testNetwork(108);
    const { address } = productionInventory(network).hosts[1] ?? { address: '' };
    const server = createServer();
    await once(server.listen({ host: address, port: network.ports.proxmox }), 'listening');
    try {
      await assert.rejects(checkPorts(network, productionInventory(network)), (error: Error & { exitCode: number }) => {
        assert.match(
          error.message,
          new RegExp(`process ${process.pid} \\(.*\\) uses ${address}:8006 \\(Proxmox heimdall\\)`),
        );
        assert.match(error.message, /--base/);
        assert.equal(error.exitCode, EXIT.occupied);
        return true;
      });
    } finally {
      server.close();
    }
    await checkPorts(network, productionInventory(network));
  });
});

describe('the network of a new lab', () => {
  let held: Server | undefined;
  afterEach(() => held?.close());

  const hold = async (base: number): Promise<void> => {
    held = createServer();
    await once(held.listen({ host: `127.${base}.0.1`, port: new LabNetwork(base).ports.lab }), 'listening');
  };

  it('is the preferred one, or a free one when that is in use', async () => {
    const [preferred, used] = [testBase(108), testBase(109)];
    assert.equal(await freeNetwork('/a/prox-ops', preferred), preferred);
    await hold(used);
    const other = await freeNetwork('/a/prox-ops', used);
    assert.ok(other >= 20 && other < 100, `found ${other}`);
  });

  it('differs between two labs that start at the same time, before either has opened a port', async () => {
    const [first, second] = await Promise.all([freeNetwork('/a/prox-ops', 97), freeNetwork('/b/prox-ops', 97)]);
    assert.notEqual(first, second);
  });
});

describe('lab environment', () => {
  const sources = (directory: LabDirectory) => ({
    directory,
    programs: ['/cache/pulumi/1/pulumi', "/cache/o'dd/talosctl"],
    folders: ['/lab/launchers'],
    proxmoxEndpoint: 'https://127.20.66.10:8006',
    stack: 'lab',
    pluginPoll: 40,
  });

  it('prints no secrets, and quotes special characters for the shell', () => {
    const lines = exportLines(labEnvironment(sources(new LabDirectory('/state/lab'))));
    assert.equal(lines[0], `export PATH='/lab/launchers:/cache/pulumi/1:/cache/o'\\''dd'"\${PATH:+:$PATH}"`);
    assert.ok(lines.includes(`export PROXMOX_VE_API_TOKEN="$(cat '/state/lab/proxmox-token')"`));
    assert.ok(lines.includes(`export PULUMI_BACKEND_URL='file:///state/lab/state?metadata=skip'`));
  });

  it('passes the secrets to a child process, and removes PULUMI_CONFIG_PASSPHRASE', () => {
    const root = mkdtempSync(join(tmpdir(), 'prox-ops-lab-'));
    try {
      const directory = new LabDirectory(join(root, 'lab'));
      directory.create();
      directory.write(directory.proxmoxToken, 'root@pam!lab=x\n');
      const base = { PATH: '/bin', PULUMI_CONFIG_PASSPHRASE: 'mine', HOME: '/home' };
      const env = resolveEnvironment(labEnvironment(sources(directory)), base);
      assert.equal(env['PROXMOX_VE_API_TOKEN'], 'root@pam!lab=x');
      assert.equal(env['PULUMI_CONFIG_PASSPHRASE'], undefined);
      assert.equal(env['HOME'], '/home');
      assert.match(env['PATH'] ?? '', /^\/lab\/launchers:.*:\/bin$/);
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});
