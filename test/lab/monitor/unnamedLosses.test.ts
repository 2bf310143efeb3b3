import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { OLD, Scene } from './scene.js';

describe('monitor, I17: no data and no vote is deleted that the plan did not name', () => {
  let folder: string;
  let scene: Scene;

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'prox-ops-runs-'));
    const processes = () => [{ pid: 1, commandLine: 'node' }];
    scene = new Scene({ runLogs: [folder], processes, proxmoxTokenId: 'prox-ops@pve!lab' }).build();
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  const found = async (): Promise<string[]> => (await scene.verdict('I17')).violations.map(({ what }) => what);

  /** A run that has confirmed this action, and has begun with the node. */
  function plan(name: string, action: string): void {
    const lines = [
      { type: 'run.opened', command: 'roll', actor: { pid: 1 }, at: '2026-11-22T00:00:00Z' },
      { type: 'run.started', nodes: [{ name, actions: [action] }] },
      { type: 'node.started', node: name },
    ];
    writeFileSync(join(folder, '1.jsonl'), lines.map((line) => `${JSON.stringify(line)}\n`).join(''));
  }

  /** Its machine runs, but Kubernetes has never called it Ready. */
  function addLate(name: string, role: 'controlplane' | 'worker'): void {
    scene.nodes.push({ name, role, vmid: 8007, uuid: 'late', generation: 0 });
    scene.create(name);
    scene.run(name, OLD);
    if (role === 'controlplane') scene.joinEtcd(name);
  }

  it('holds for ordinary replacements', async () => {
    scene.replace('control-1');
    scene.replace('worker-1');
    assert.deepEqual(await found(), []);
  });

  it('is broken by a late worker with the only copy of a volume', async () => {
    addLate('worker-4', 'worker');
    scene.kubernetes.copy('default/ledger', 'worker-4');
    plan('worker-4', 'replace');
    scene.deleteVm('worker-4');
    assert.deepEqual(await found(), [
      "VM 8007 'worker-4' was deleted, although it had the last copy of volume default/ledger",
    ]);
  });

  it('holds if the operator has given that volume up, or if it has another copy', async () => {
    addLate('worker-4', 'worker');
    scene.kubernetes.copy('default/ledger', 'worker-4');
    for (const node of ['worker-1', 'worker-4']) scene.kubernetes.copy('default/music', node);
    scene.monitor.allowLoss('default/ledger');
    scene.deleteVm('worker-4');
    assert.deepEqual(await found(), []);
  });

  it('is broken by a late control plane that votes, and that the plan only adds', async () => {
    addLate('control-4', 'controlplane');
    plan('control-4', 'add');
    scene.deleteVm('control-4');
    assert.deepEqual(await found(), [
      "VM 8007 'control-4' was deleted, although it had a vote in etcd, and no plan showed its deletion",
    ]);
  });

  it('is broken by a voter that is deleted without any run', async () => {
    scene.deleteVm('control-1');
    assert.equal((await found()).length, 1);
  });

  it('holds for a voter that the plan replaces, and for its successor that has not joined', async () => {
    plan('control-1', 'replace');
    scene.deleteVm('control-1');
    writeFileSync(join(folder, '1.jsonl'), '{"type":"run.finished"}\n', { flag: 'a' });
    scene.create('control-1');
    scene.deleteVm('control-1');
    assert.deepEqual(await found(), []);
  });

  it('holds in a teardown', async () => {
    scene.kubernetes.copy('default/ledger', 'worker-1');
    scene.monitor.disarm();
    for (const { name } of scene.nodes) scene.deleteVm(name);
    assert.deepEqual(await found(), []);
  });

  it("is not watched without the cluster's token", async () => {
    assert.match((await new Scene().build().verdict('I17')).unwatched ?? '', /token/);
  });
});
