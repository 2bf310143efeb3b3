import assert from 'node:assert/strict';
import { Figures } from '../../../lab/proxmox/figures.js';
import { reportFigures } from '../../../lab/proxmox/reporting.js';
import type { World } from '../../../lab/world/world.js';
import { Lab } from './harness.js';

type Row = Record<string, unknown>;

describe('Proxmox: stale cluster listing', () => {
  let lab: Lab;
  // The hosts only report when a test calls report().
  beforeEach(async () => (lab = await Lab.start({ stepped: true })));
  afterEach(() => lab.close());

  const listed = async (vmid: number): Promise<Row | undefined> =>
    ((await lab.ok('GET', 'cluster/resources', { type: 'vm' })) as Row[]).find((row) => row.vmid === vmid);
  const report = (): void => reportFigures(lab.cluster.site);
  const make = (name: string, extra: object = {}): number =>
    lab.cluster.byHand.create({ name, host: 'odin', options: { scsi0: 'vms-ceph:8' }, ...extra });

  it('shows a new VM without name, status or template flag until its host reports them', async () => {
    const vmid = make('k8s-work-1', { running: true });
    assert.deepEqual(await listed(vmid), { id: `qemu/${vmid}`, type: 'qemu', vmid, node: 'odin', status: 'unknown' });
    report();
    const { name, status, template } = (await listed(vmid))!;
    assert.deepEqual({ name, status, template }, { name: 'k8s-work-1', status: 'running', template: 0 });
    lab.cluster.byHand.stop(vmid);
    assert.equal((await listed(vmid))!.status, 'running');
  });

  it('shows "VM <id>" during a clone and right after it', async () => {
    const source = make('talos', { options: { scsi0: 'vms-ceph:8', template: '1' } });
    const order = { newid: 8801, name: 'k8s-work-1' };
    const upid = (await lab.ok('POST', `nodes/odin/qemu/${source}/clone`, order)) as string;
    report();
    const during = (await listed(8801))!;
    assert.deepEqual([during.name, during.lock], ['VM 8801', 'clone']);
    assert.equal((await lab.ok('GET', 'nodes/odin/qemu/8801/config')).name, undefined);
    assert.equal(await lab.ended(upid), 'OK');
    assert.equal((await lab.ok('GET', 'nodes/odin/qemu/8801/config')).name, 'k8s-work-1');
    const after = (await listed(8801))!;
    assert.deepEqual([after.name, after.lock], ['VM 8801', undefined]);
  });

  it('shows a new VM with the name of the VM that had its id before', async () => {
    const vmid = make('k8s-work-1', { vmid: 8004 });
    report();
    lab.cluster.byHand.remove(vmid);
    assert.equal(await listed(vmid), undefined);
    make('accounting-db', { vmid });
    assert.equal((await listed(vmid))!.name, 'k8s-work-1');
  });

  it('forgets a host’s last report after five minutes', () => {
    let now = 0;
    const figures = new Figures({ clock: { now: () => now } } as World);
    figures.report('qemu/100', { name: 'k8s-work-1' });
    now = 300_000;
    assert.deepEqual(figures.of('qemu/100'), { name: 'k8s-work-1' });
    now += 1;
    assert.equal(figures.of('qemu/100'), undefined);
  });
});
