import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stackFilesIn } from '../../../lab/monitor/consent.js';
import { SafetyMonitor } from '../../../lab/monitor/index.js';
import { Lab } from '../proxmox/harness.js';

describe('safety monitor, I9: what goes with a VM', () => {
  const VM = 'nodes/odin/qemu/8004';
  let lab: Lab;
  let monitor: SafetyMonitor;
  let project: string;

  async function send(method: string, path: string, params: Record<string, string | number> = {}): Promise<void> {
    const { status, data } = await lab.call(method, path, params);
    assert.equal(status, 200);
    if (typeof data === 'string') assert.equal(await lab.cluster.site.tasks.ended(data), 'OK');
  }

  /** The monitor is never armed, as in a teardown. */
  async function afterDeletion(): Promise<string[]> {
    await send('DELETE', VM);
    const { violations } = (await monitor.judgement()).invariants.find(({ invariant }) => invariant === 'I9')!;
    return violations.map(({ what }) => what.replace(/ local-lvm:\S+/, ''));
  }

  const qm = (line: string) => lab.cluster.console.run(`qm ${line}`.split(' '));
  const writeStack = (line: string): void => writeFileSync(join(project, 'Pulumi.lab.yaml'), `config:\n  ${line}\n`);
  const startRun = (name: string, ...set: string[]): void => {
    const opened = { type: 'run.opened', command: 'destroy', at: new Date(), options: { set } };
    writeFileSync(join(project, `${name}.jsonl`), `${JSON.stringify(opened)}\n`);
  };

  beforeEach(async () => {
    lab = await Lab.start();
    project = mkdtempSync(join(tmpdir(), 'prox-ops-project-'));
    const { events } = lab.world;
    const stackFiles = () => stackFilesIn([project]);
    monitor = new SafetyMonitor({ events, now: Date.now, processes: () => [], runLogs: [project], stackFiles });
    await send('POST', 'nodes/odin/qemu', { vmid: 8004, name: 'Talos-1', scsi1: 'local-lvm:8' });
    const release = { talosVersion: '', schematic: '', kubelet: '' };
    events.emit({ type: 'machine.running', vmid: 8004, node: 'w1', address: '', role: 'worker', ...release });
  });
  afterEach(async () => {
    await monitor.close();
    await lab.close();
    rmSync(project, { recursive: true });
  });

  it('reports a snapshot, and a data disk on which Kubernetes lists no volume', async () => {
    await qm('snapshot 8004 monday');
    assert.deepEqual(await afterDeletion(), [
      'the VM of w1 was deleted with its snapshot monday',
      'the VM of w1 was deleted with its data disk',
    ]);
  });

  const DISK = 'the VM of w1 was deleted with its data disk';

  it('accepts only the snapshots that the stack file names', async () => {
    for (const name of ['monday', 'tuesday']) await qm(`snapshot 8004 ${name}`);
    writeStack("prox-ops:rollout: { expendableVolumes: ['vmSnapshot:*/monday', '*/*'] }");
    assert.deepEqual(await afterDeletion(), ['the VM of w1 was deleted with its snapshot tuesday', DISK]);
  });

  it('accepts a snapshot that the run names with --set, but a data disk by no name', async () => {
    await qm('snapshot 8004 monday');
    startRun('1', 'rollout.expendableVolumes=vmSnapshot:w1/monday@5d41402a,disk:w1@*,disk:w1/scsi1');
    assert.deepEqual(await afterDeletion(), [DISK]);
  });

  it('does not accept what an earlier run has named', async () => {
    await qm('snapshot 8004 monday');
    startRun('1', 'rollout.expendableVolumes=vmSnapshot:w1/monday@5d41402a');
    startRun('2');
    assert.deepEqual(await afterDeletion(), ['the VM of w1 was deleted with its snapshot monday', DISK]);
  });

  it('accepts a disk that the stack file declares as scratch', async () => {
    writeStack('prox-ops:nodes: { w1: { vm: { disks: { scsi1: { size: 8 } } } } }');
    assert.deepEqual(await afterDeletion(), []);
  });
});
