import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('Proxmox: disks that are kept without their VM', () => {
  let lab: Lab;
  const NODE = 'nodes/odin/qemu/8004';
  const GONE = { purge: 1, 'destroy-unreferenced-disks': 1 };

  before(async () => (lab = await Lab.start()));
  after(() => lab.close());
  beforeEach(() => {
    const options = { scsi0: 'vms-ceph:8', scsi1: 'local-lvm:20,serial=data' };
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options });
    lab.cluster.byHand.create({ name: 'k8s-work-1-data', vmid: 9104, host: 'odin' });
  });
  afterEach(() => {
    const { vms, volumes } = lab.cluster.site;
    for (const { vmid } of vms.all()) lab.cluster.byHand.remove(vmid);
    for (const storage of ['vms-ceph', 'local-lvm'])
      volumes.list(storage, 'odin').forEach((volume) => volumes.free(volume));
  });

  const images = async (storage: string): Promise<string[]> =>
    ((await lab.ok('GET', `nodes/odin/storage/${storage}/content`)) as { volid: string }[]).map(({ volid }) => volid);
  const config = async (vmid: number) =>
    (await lab.ok('GET', `nodes/odin/qemu/${vmid}/config`)) as Record<string, string | undefined>;

  it('keeps a volume that belongs to another id when the VM that uses it is deleted', async () => {
    const order = { vmid: 9104, filename: 'vm-9104-data-k8s-work-1', size: '30G' };
    const volid = await lab.ok('POST', 'nodes/odin/storage/local-lvm/content', order);
    assert.equal(volid, 'local-lvm:vm-9104-data-k8s-work-1');
    await lab.ok('PUT', `${NODE}/config`, { scsi2: `${volid},size=1G` });
    assert.equal((await config(8004)).scsi2, `${volid},size=30G`);
    const stays = "Problem found while scanning volumes - can't migrate VM - check log";
    assert.equal(await lab.task('POST', `${NODE}/migrate`, { target: 'thor' }), stays);
    assert.equal(await lab.task('DELETE', NODE, GONE), 'OK');
    assert.deepEqual(await images('local-lvm'), [volid]);
  });

  it('keeps a volume that a running VM uses when its owner is deleted, with a warning', async () => {
    const order = { vmid: 9104, filename: 'vm-9104-data', size: '30G' };
    const volid = await lab.ok('POST', 'nodes/odin/storage/local-lvm/content', order);
    await lab.ok('PUT', `${NODE}/config`, { scsi2: volid });
    lab.cluster.byHand.start(8004);
    assert.equal(await lab.task('DELETE', 'nodes/odin/qemu/9104', GONE), 'WARNINGS: 1');
    assert.ok((await images('local-lvm')).includes(volid));
  });

  it('only detaches a volume of another id when it is removed from the VM', async () => {
    const order = { vmid: 9104, filename: 'vm-9104-data', size: '30G' };
    const volid = await lab.ok('POST', 'nodes/odin/storage/local-lvm/content', order);
    await lab.ok('PUT', `${NODE}/config`, { scsi2: volid });
    await lab.ok('PUT', `${NODE}/config`, { delete: 'scsi2', force: 1 });
    assert.equal((await config(8004)).unused0, undefined);
    assert.ok((await images('local-lvm')).includes(volid));
  });

  it('renames a disk that is given to another VM, and keeps its content', async () => {
    const { content } = lab.cluster.hardware(8004)!.disks[1]!;
    const give = { disk: 'scsi1', 'target-vmid': 9104, 'target-disk': 'unused0' };
    assert.equal(await lab.task('POST', `${NODE}/move_disk`, give), 'OK');
    assert.deepEqual(
      [(await config(8004)).scsi1, (await config(9104)).unused0],
      [undefined, 'local-lvm:vm-9104-disk-0'],
    );
    assert.equal(await lab.task('DELETE', NODE, GONE), 'OK');
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options: { scsi0: 'vms-ceph:8' } });
    const back = { disk: 'unused0', 'target-vmid': 8004, 'target-disk': 'scsi1' };
    assert.equal(await lab.task('POST', 'nodes/odin/qemu/9104/move_disk', back), 'OK');
    assert.equal((await config(8004)).scsi1, 'local-lvm:vm-8004-disk-0,size=20G');
    assert.equal(lab.cluster.hardware(8004)!.disks[1]!.content, content);
  });

  it('gives a disk to a protected VM, but takes none from it', async () => {
    lab.cluster.byHand.edit(9104, { protection: '1' });
    const give = { disk: 'scsi1', 'target-vmid': 9104, 'target-disk': 'unused0' };
    assert.equal(await lab.task('POST', `${NODE}/move_disk`, give), 'OK');
    const { reason } = await lab.call('POST', 'nodes/odin/qemu/9104/move_disk', {
      disk: 'unused0',
      'target-vmid': 8004,
    });
    assert.equal(reason, "Can't move disks from protected VMs - protection mode enabled");
  });

  it('refuses to move a disk to another VM if it is in use, or if two destinations are given', async () => {
    lab.cluster.byHand.start(8004);
    const running = await lab.call('POST', `${NODE}/move_disk`, { disk: 'scsi1', 'target-vmid': 9104 });
    const detach = 'Cannot move disk to another VM while the source VM is running - detach first';
    assert.deepEqual([running.status, running.reason], [500, detach]);
    for (const [more, problem] of [
      [{ storage: 'vms-ceph', 'target-vmid': 9104 }, "either set 'storage' or 'target-vmid', but not both"],
      [{}, "both 'storage' and 'target-vmid' missing, either needs to be set"],
    ] as const) {
      const { status, body } = await lab.call('POST', `${NODE}/move_disk`, { disk: 'scsi1', ...more });
      assert.deepEqual([status, body.errors], [400, { storage: problem, 'target-vmid': problem }]);
    }
  });
});
