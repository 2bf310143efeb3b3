import assert from 'node:assert/strict';
import { FASTEST } from '../../lab/world/durations';
import { editStack, generations } from '../support/engine-cluster';
import { assertNoChange, useLab } from '../support/lab-suite';
import { testOnlyControlPlane } from './cases/onlyControlPlane';

const WORKER = 'k8s-work-1';
const VM_ID = 8004;

describe('a cluster without a VIP, whose worker has two data disks, a USB device and provider arguments', () => {
  const rollout = { nodeReadyTimeout: 120, rollback: 'manual' };
  const durations = { ...FASTEST };
  const engine = useLab({ base: 176, nodes: ['k8s-ctrl-1', WORKER, 'k8s-work-2'], rollout, durations });
  const site = () => engine.lab.parts.proxmox.site;
  const config = () => site().vms.find(VM_ID)?.config ?? {};
  const dataDisks = () => engine.lab.parts.proxmox.hardware(VM_ID)?.disks.slice(1) ?? [];
  const setOnWorker = (path: string[], value: unknown): void =>
    editStack(engine, (document, nodes) => {
      document.setIn([...nodes, WORKER, ...path], document.createNode(value));
    });

  function assertDevices(cache: string): void {
    const { usb0, cpuunits, balloon, vga, virtio0, scsi0, scsi2, tpmstate0, net2 } = config();
    assert.deepEqual(
      [usb0, cpuunits, balloon, vga, scsi0],
      ['mapping=zigbee', '200', '4096', 'memory=16,type=std', undefined],
    );
    assert.match(virtio0 ?? '', /^local-lvm:/);
    assert.match(tpmstate0 ?? '', /^local-lvm:/);
    assert.match(scsi2 ?? '', new RegExp(`^vms-ceph:vm-2008004-disk-0,.*cache=${cache}.*serial=data2`));
    assert.match(net2 ?? '', /^(?!.*tag=).*mtu=9000/);
    assert.equal(site().pools.poolOf(VM_ID), 'kubernetes');
  }

  before(async () => {
    site().pools.create('kubernetes');
    const { roles } = site().access;
    roles.set('ProxOps', [...(roles.get('ProxOps') ?? []), 'Pool.Allocate']);
    editStack(engine, (document) => {
      const at = (path: string): string[] => ['config', ...`prox-ops:${path}`.split('.')];
      // The lab's workloads need LINSTOR. They are not installed while one of its nodes is missing.
      for (const path of ['nodes.k8s-work-2', 'cluster.vip', 'linstor', 'networks.dmz.vlan'])
        document.deleteIn(at(path));
      const values = {
        'cluster.name': 'k8s.example.org',
        'cluster.allowSchedulingOnControlPlanes': true,
        // Its VM is then shut down before it is deleted, and the Kubernetes API with it.
        'roles.controlplane.dataDisk': 10,
        'networks.dmz.mtu': 9000,
        'proxmox.pool': 'kubernetes',
        'proxmox.hosts.3.usb': ['zigbee'],
        'proxmox.hosts.3.storage': 'local-lvm',
        'proxmox.templateIds.radio': 9100,
        'talos.extensions.radio': ['siderolabs/drbd', 'siderolabs/qemu-guest-agent'],
      };
      for (const [path, value] of Object.entries(values)) document.setIn(at(path), value);
    });
    setOnWorker(['variant'], 'radio');
    setOnWorker(['usb'], ['zigbee']);
    setOnWorker(['hardware', 'dataDisk'], [40, { size: 30, storage: 'vms-ceph' }]);
    setOnWorker(['vm'], {
      cpu: { units: 200, numa: true },
      memory: { floating: 4096 },
      tpmState: { version: 'v2.0' },
      vga: { type: 'std' },
      disks: { system: { interface: 'virtio0' } },
    });
    await engine.exits(0, 'up');
  });

  it('is built as the stack file says', () => {
    assertDevices('none');
  });

  it('gets another cache mode and a third disk by a replacement, which keeps both disks and all devices', async () => {
    const before = generations(engine);
    for (const { slot, content } of dataDisks()) content.state['photos'] = slot;
    setOnWorker(['vm', 'disks', 'scsi2'], { cache: 'writeback' });
    setOnWorker(['hardware', 'dataDisk'], [40, { size: 35, storage: 'vms-ceph' }, 10]);
    await engine.exits(0, 'roll', '--yes');
    assert.notEqual(generations(engine)[WORKER], before[WORKER]);
    assert.equal(generations(engine)['k8s-ctrl-1'], before['k8s-ctrl-1']);
    assertDevices('writeback');
    assert.deepEqual(
      dataDisks().map(({ bytes, content }) => [bytes / 2 ** 30, content.state['photos']]),
      [
        [40, 'scsi1'],
        [35, 'scsi2'],
        [10, undefined],
      ],
    );
  });

  it('has no difference afterwards', () => assertNoChange(engine, '--refresh', '--diff'));

  testOnlyControlPlane(engine, durations);
});
