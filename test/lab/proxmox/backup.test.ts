import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('Proxmox: backup and restore', () => {
  let lab: Lab;
  let archive: string;
  const KEPT = 'local-lvm:vm-9104-data';

  const config = async (vmid: number) =>
    (await lab.ok('GET', `nodes/odin/qemu/${vmid}/config`)) as Record<string, string | undefined>;
  const stateOf = (volid: string, host = 'odin') => lab.cluster.site.volumes.get(volid, host).content.state;
  const restore = (order: Record<string, number>) => lab.call('POST', 'nodes/odin/qemu', { archive, ...order });

  beforeEach(async () => {
    lab = await Lab.start();
    await lab.ok('POST', 'nodes/odin/storage/local-lvm/content', { vmid: 9104, filename: 'vm-9104-data', size: '3G' });
    const disks = { scsi0: 'vms-ceph:8', scsi1: KEPT, scsi2: 'vms-ceph:1,backup=0', ide2: 'vms-ceph:cloudinit' };
    const options = { ...disks, net0: 'virtio,bridge=vmbr0' };
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options, running: true });
    stateOf(KEPT).photos = 'monday';
    assert.equal(await lab.task('POST', 'nodes/odin/vzdump', { vmid: 8004, storage: 'local' }), 'OK');
    stateOf(KEPT).photos = 'tuesday';
    const listed = await lab.ok('GET', 'nodes/odin/storage/local/content', { content: 'backup', vmid: 8004 });
    archive = (listed as { volid: string }[])[0]!.volid;
  });
  afterEach(() => lab.close());

  it('restores to another id with own copies of the disks, and the same name, MAC address and UUID', async () => {
    assert.equal(await lab.ended((await restore({ vmid: 900 })).data as string), 'OK');
    const [copy, original] = [await config(900), await config(8004)];
    assert.deepEqual([copy.scsi1, copy.scsi2], ['local-lvm:vm-900-disk-0,size=3G', undefined]);
    assert.deepEqual([copy.name, copy.net0, copy.smbios1], [original.name, original.net0, original.smbios1]);
    assert.equal(stateOf('local-lvm:vm-900-disk-0').photos, 'monday');
  });

  it('gives a unique copy another MAC address and UUID', async () => {
    assert.equal(await lab.ended((await restore({ vmid: 900, unique: 1 })).data as string), 'OK');
    for (const key of ['net0', 'smbios1']) assert.notEqual((await config(900))[key], (await config(8004))[key]);
  });

  it("overwrites only a stopped VM, which then owns its data disk, and leaves the other id's volume alone", async () => {
    assert.match((await restore({ vmid: 8004 })).reason, /already exists/);
    assert.match((await restore({ vmid: 8004, force: 1 })).reason, /vm is running/);
    lab.cluster.byHand.stop(8004);
    assert.equal(await lab.ended((await restore({ vmid: 8004, force: 1 })).data as string), 'OK');
    const { scsi0, scsi1, unused0 } = await config(8004);
    assert.deepEqual(
      [scsi0, scsi1, unused0],
      ['vms-ceph:vm-8004-disk-0,size=8G', 'local-lvm:vm-8004-disk-0,size=3G', 'vms-ceph:vm-8004-disk-1'],
    );
    assert.deepEqual([stateOf('local-lvm:vm-8004-disk-0').photos, stateOf(KEPT).photos], ['monday', 'tuesday']);
  });

  it('restores on another host after the host was lost', () => {
    const { byHand } = lab.cluster;
    const backup = byHand.backup(8004);
    byHand.removeHost('odin');
    byHand.restore(backup, { vmid: 900, host: 'thor', storage: 'local-lvm' });
    assert.equal(stateOf('local-lvm:vm-900-disk-1', 'thor').photos, 'tuesday');
  });
});
