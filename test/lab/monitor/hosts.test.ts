import assert from 'node:assert/strict';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SafetyMonitor } from '../../../lab/monitor/index.js';
import { EventLog } from '../../../lab/world/events.js';

describe('safety monitor, I21: fewer hosts', () => {
  let folder: string;
  let time: number;
  let events: EventLog;
  let monitor: SafetyMonitor;
  let vms: { host: string; generation: number; isShared: { system: boolean; data: boolean } }[];

  const log = (type: string, fields: object = {}): void =>
    appendFileSync(join(folder, 'run.jsonl'), `${JSON.stringify({ type, at: new Date(++time), ...fields })}\n`);

  /** Node n0 has the VM 0, and so on. */
  function boot(vmid: number, host: string, data = false): void {
    vms[vmid] = { host, generation: ++time, isShared: { system: false, data } };
    const release = { talosVersion: '', schematic: '', kubelet: '' };
    events.emit({ type: 'machine.running', vmid, node: `n${vmid}`, address: '', role: 'worker', ...release });
  }

  function replica(node: string, change: 'created' | 'deleted'): void {
    time += 1;
    events.emit({
      type: 'linstor.replica',
      change,
      resource: 'pvc',
      node,
      pool: 'a',
      diskful: true,
      flags: [],
      state: 'UpToDate',
    });
  }

  async function violationsOf(run: () => void, warnings: object[] = [], outcome = 'done'): Promise<string[]> {
    log('run.opened', { command: 'roll' });
    log('preflight', { warnings });
    run();
    log('run.finished', { outcome });
    const { invariants } = await monitor.judgement();
    return invariants.find(({ invariant }) => invariant === 'I21')!.violations.map(({ what }) => what);
  }

  const evacuate = (): void => {
    replica('n3', 'created');
    replica('n1', 'deleted');
  };

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'prox-ops-runs-'));
    time = 0;
    vms = [];
    events = new EventLog(() => time);
    const placeOfVm = (vmid: number) => vms[vmid];
    monitor = new SafetyMonitor({ events, now: () => time, runLogs: [folder], processes: () => [], placeOfVm });
    for (const [vmid, host] of ['a', 'b', 'c', 'a'].entries()) boot(vmid, host);
    for (const node of ['n0', 'n1', 'n2'])
      events.emit({ type: 'etcd.member', change: 'promoted', id: node, node, voters: 3, learners: 0 });
    for (const node of ['n0', 'n1']) replica(node, 'created');
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  it("reports a replica that has moved to the other one's host, although the plan has warned of it", async () => {
    assert.deepEqual(await violationsOf(evacuate, [{ code: 'volume-on-fewer-hosts', object: 'resource pvc' }]), [
      'the copies of pvc were on 2 hosts, and are now on 1 (n0, n3), but no one has named that loss',
    ]);
  });

  it('accepts that if the operator has named the volume', async () => {
    monitor.allowLoss('oneHost:pvc');
    assert.deepEqual(await violationsOf(evacuate), []);
  });

  it('accepts that if the other copy was lost with its VM before the run', async () => {
    events.emit({
      type: 'vm.deleted',
      vmid: 1,
      name: 'n1',
      host: 'b',
      uuid: '',
      generation: 1,
      template: false,
      by: 'hand',
    });
    assert.deepEqual(await violationsOf(evacuate), []);
  });

  for (const [warned, expected] of [
    ['pvc', []],
    ['pvc-2', ['the copies of pvc were on 3 hosts, and are now on 2 (n0, n2, n3), but the plan did not say so']],
  ] as const)
    it(`judges a volume that is left on two of three hosts by the plan, which names ${warned}`, async () => {
      replica('n2', 'created');
      const warnings = [{ code: 'volume-on-fewer-hosts', object: `resource ${warned}` }];
      assert.deepEqual(await violationsOf(evacuate, warnings), expected);
    });

  it('accepts that if the new replica is on shared storage', async () => {
    boot(3, 'a', true);
    assert.deepEqual(await violationsOf(evacuate), []);
  });

  it("reports a control plane's new VM on the host of another", async () => {
    assert.deepEqual(await violationsOf(() => boot(2, 'a')), [
      'the loss of 1 instead of 2 hosts now stops etcd, but the plan did not say so',
    ]);
  });

  it('does not judge a run that has stopped on its way', async () => {
    assert.deepEqual(await violationsOf(evacuate, [], 'stopped'), []);
  });
});
