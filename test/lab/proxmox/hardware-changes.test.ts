import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('proxmox: changes of hardware', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());

  it('are reported for memory, NICs and disk options, but not for tags, sizes or defaults', async () => {
    const { byHand, site } = lab.cluster;
    const vmid = byHand.create({ name: 'node', host: 'odin', options: { scsi0: 'vms-ceph:8' } });
    const disk = `vms-ceph:vm-${vmid}-disk-0`;
    const reported: string[] = [];
    byHand.grow(vmid, 'scsi0', 9);
    for (const [key, value] of [
      ['tags', 'new'],
      ['scsi0', `${disk},cache=none,backup=0`],
      ['memory', '2048'],
      ['memory', '2048'],
      ['net0', 'virtio,bridge=vmbr0'],
      ['scsi0', `${disk},cache=writeback`],
    ] as const) {
      const stop = site.world.events.on('vm.changed', () => reported.push(key));
      assert.equal((await lab.call('PUT', `nodes/odin/qemu/${vmid}/config`, { [key]: value })).status, 200);
      stop();
    }
    assert.deepEqual(reported, ['memory', 'net0', 'scsi0']);
  });
});
