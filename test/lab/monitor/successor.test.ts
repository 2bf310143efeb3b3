import assert from 'node:assert/strict';
import { SafetyMonitor } from '../../../lab/monitor/index.js';
import { Lab } from '../proxmox/harness.js';
import { FakeKubernetes } from './scene.js';

describe('monitor, I16: a VM is deleted only if its successor is possible', () => {
  let lab: Lab;
  let monitor: SafetyMonitor;
  let kubernetes: FakeKubernetes;
  const VM = 'nodes/odin/qemu/8004';
  const DATA = 'local-lvm:vm-9104-disk-0';
  const OPTIONS = { scsi1: DATA, net0: 'virtio,bridge=vmbr0', usb0: 'mapping=zigbee' };

  beforeEach(async () => {
    lab = await Lab.start();
    const { byHand } = lab.cluster;
    const proxmoxParts = () => lab.cluster.parts();
    monitor = new SafetyMonitor({ events: lab.world.events, now: Date.now, processes: () => [], proxmoxParts });
    monitor.connect((kubernetes = new FakeKubernetes()));
    kubernetes.set('work-1', {});
    byHand.create({ name: 'talos', vmid: 9000, host: 'odin', options: { scsi0: 'vms-ceph:1', template: '1' } });
    byHand.create({ name: 'work-1-data', vmid: 9104, host: 'odin', options: { scsi0: 'local-lvm:3' } });
    byHand.create({ name: 'work-1', vmid: 8004, host: 'odin', options: { scsi0: 'vms-ceph:8', ...OPTIONS } });
    monitor.arm([]);
  });
  afterEach(() => monitor.close().then(() => lab.close()));

  const found = async (): Promise<string[]> => {
    const { violations } = (await monitor.judgement()).invariants.find(({ invariant }) => invariant === 'I16')!;
    return violations.map(({ what }) => what);
  };
  const remove = async (): Promise<void> => assert.equal(await lab.task('DELETE', VM), 'OK');
  const create = async (options: Record<string, string> = OPTIONS): Promise<void> => {
    const order = { newid: 8004, name: 'work-1', full: 1, storage: 'vms-ceph' };
    await lab.task('POST', 'nodes/odin/qemu/9000/clone', order);
    await lab.ok('PUT', `${VM}/config`, options);
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'OK');
  };
  const lacked = (part: string) => [`VM 8004 'work-1' was deleted while its successor lacked the ${part} on odin`];

  it('holds for an ordinary replacement', async () => {
    await remove();
    await create();
    assert.deepEqual(await found(), []);
  });

  for (const [part, method, path, params] of [
    ['template 9000', 'DELETE', '/nodes/odin/qemu/9000', {}],
    [`volume ${DATA}`, 'POST', '/nodes/odin/qemu/8004/move_disk', { disk: 'scsi1', storage: 'vms-ceph', delete: 1 }],
    ['bridge vmbr0', 'DELETE', '/nodes/odin/network/vmbr0', {}],
    ['usb mapping zigbee', 'DELETE', '/cluster/mapping/usb/zigbee', {}],
  ] as const) {
    it(`is broken if the ${part} was missing at the deletion`, async () => {
      await lab.cluster.console.request(method, path, params);
      await remove();
      await assert.rejects(create());
      assert.deepEqual(await found(), lacked(part));
    });
  }

  it('holds if a part vanishes only after the deletion', async () => {
    await remove();
    await lab.cluster.console.run(['qm', 'destroy', '9000']);
    await assert.rejects(create());
    assert.deepEqual(await found(), []);
  });

  it('holds if the successor does not need what the old VM lacked', async () => {
    await lab.cluster.console.request('DELETE', '/nodes/odin/network/vmbr0');
    await remove();
    await create({ ...OPTIONS, net0: 'virtio,bridge=vmbr1' });
    assert.deepEqual(await found(), []);
  });

  it('is broken if the node is left without a VM, and its old one lacked a part', async () => {
    await lab.cluster.console.request('DELETE', '/nodes/odin/network/vmbr0');
    await remove();
    assert.deepEqual(await found(), lacked('bridge vmbr0'));
  });

  it('holds if that node was removed for good', async () => {
    await lab.cluster.console.request('DELETE', '/nodes/odin/network/vmbr0');
    await remove();
    kubernetes.remove('work-1');
    assert.deepEqual(await found(), []);
  });
});
