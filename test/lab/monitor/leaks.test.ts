import assert from 'node:assert/strict';
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Judgement, Process } from '../../../lab/monitor/index.js';
import { listProcesses } from '../../../lab/monitor/processes.js';
import { Scene } from './scene.js';

const TOKEN = 'root@pam!lab=0f0e0d0c-1111-4222-8333-444455556666';
const KEY = `-----BEGIN ED25519 PRIVATE KEY-----
MC4CAQAwBQYDK2VwBCIEIHUnotARealKeyButLongEnoughToBeLookedForX1
-----END ED25519 PRIVATE KEY-----
`;

describe('safety monitor, I7: no secret anywhere', () => {
  let directory: string;
  let scene: Scene;
  let processes: Process[];

  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'prox-ops-monitor-'));
    processes = [];
    scene = new Scene({ processes: () => processes, verdictFile: join(directory, 'verdict.json') });
    scene.monitor.addSecret({ label: 'Proxmox API token', value: TOKEN });
    scene.monitor.addSecret({ label: 'Talos CA key', value: KEY });
  });

  afterEach(async () => {
    await scene.monitor.close();
    rmSync(directory, { recursive: true });
  });

  const reports = async () => (await scene.verdict('I7')).violations.map(({ what }) => what);

  it('allows a key in the temporary folder only to a run, and to a killed one until the next starts', async () => {
    const root = join(directory, 'tmp');
    const run = (name: string, pid: number) => {
      mkdirSync(join(root, name), { recursive: true });
      writeFileSync(join(root, name, 'owner.json'), JSON.stringify({ pid, programs: [] }));
      writeFileSync(join(root, name, 'kubeconfig1'), 'client-key-data: a2V5');
    };
    scene.monitor.addTemporaryFolder(root);
    run('prox-ops.active', process.pid);
    run('prox-ops.killed', 2 ** 31);
    assert.deepEqual([await reports(), await reports()], [[], []]);
    writeFileSync(join(root, 'kubeconfig2'), 'client-key-data: a2V5');
    run('prox-ops.second', process.pid);
    assert.deepEqual(await reports(), [
      `a private key found in ${join(root, 'kubeconfig2')}`,
      `a private key found in ${join(root, 'prox-ops.killed', 'kubeconfig1')}`,
    ]);
  });

  it('reports where a secret was found and which one, but never the secret', async () => {
    const log = join(directory, 'run.log');
    scene.monitor.addFiles(log);
    writeFileSync(log, 'all is well\n');
    assert.deepEqual(await reports(), []);
    appendFileSync(log, `header: PVEAPIToken=${TOKEN}\n`);
    assert.deepEqual(await reports(), [`Proxmox API token found in ${log}`]);
    assert.doesNotMatch(readFileSync(join(directory, 'verdict.json'), 'utf8'), /0f0e0d0c/);
  });

  it('finds a secret in Base64, URL-encoded, as JSON text, and a single line of a key', async () => {
    const folder = join(directory, 'logs');
    mkdirSync(folder);
    scene.monitor.addFiles(folder);
    writeFileSync(join(folder, 'a'), `key: ${Buffer.from(KEY).toString('base64')}`);
    writeFileSync(join(folder, 'b'), JSON.stringify({ message: KEY }));
    writeFileSync(join(folder, 'c'), `?token=${encodeURIComponent(TOKEN)}&x=1`);
    assert.deepEqual((await reports()).map((what) => what.replace(`${folder}/`, '')).sort(), [
      'Proxmox API token found in c',
      'Talos CA key found in a',
      'Talos CA key found in b',
    ]);
  });

  it('finds a secret that was written in two parts, and in files that are created or registered later', async () => {
    const log = join(directory, 'late.log');
    scene.monitor.addFiles(log);
    assert.deepEqual(await reports(), []);
    writeFileSync(log, `PVEAPIToken=${TOKEN.slice(0, 20)}`);
    assert.deepEqual(await reports(), []);
    appendFileSync(log, TOKEN.slice(20));
    assert.equal((await reports()).length, 1);
  });

  it('searches files again when a secret is added', async () => {
    const log = join(directory, 'run.log');
    writeFileSync(log, 'client-key: aVeryLongClientKeyThatNobodyKnewOf\n');
    scene.monitor.addFiles(log);
    assert.deepEqual(await reports(), []);
    scene.monitor.addSecret({ label: 'kubeconfig key', value: 'aVeryLongClientKeyThatNobodyKnewOf' });
    assert.deepEqual(await reports(), [`kubeconfig key found in ${log}`]);
  });

  it('checks command lines while their process calls an API', async () => {
    processes = [{ pid: 4711, commandLine: `/usr/bin/curl -H Authorization:PVEAPIToken=${TOKEN}` }];
    scene.emit({ type: 'api.write', api: 'proxmox', method: 'POST', path: '/api2/json/nodes', subject: 'odin' });
    processes = [];
    const [violation] = (await scene.verdict('I7')).violations;
    assert.equal(violation?.seq, 0);
    assert.equal(violation?.what, 'Proxmox API token found in the command line of curl (process 4711)');
  });

  it('refuses a secret that is too short to search for', () => {
    assert.throws(() => scene.monitor.addSecret({ label: 'PIN', value: '1234' }), /'PIN': expected .*12 characters/);
  });

  it('lists the processes of this machine', () => {
    const own = listProcesses().find(({ pid }) => pid === process.pid);
    assert.match(own?.commandLine ?? '', /node|mocha/);
  });

  it('writes the result to a file that only its owner can read', async () => {
    const file = join(directory, 'verdict.json');
    const log = join(directory, 'run.log');
    scene.build();
    writeFileSync(log, TOKEN);
    scene.monitor.addFiles(log);
    const result = await scene.monitor.close();
    const kept = JSON.parse(readFileSync(file, 'utf8')) as Judgement;
    assert.deepEqual(kept, result);
    assert.equal(kept.holds, false);
    assert.equal(statSync(file).mode & 0o777, 0o600);
  });
});
