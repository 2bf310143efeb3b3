import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('Proxmox: a mapping whose device is absent', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());

  it('is reported by the check of its host, and keeps a VM from starting', async () => {
    const { site, byHand } = lab.cluster;
    const vmid = byHand.create({
      name: 'w1',
      host: 'odin',
      options: { usb0: 'mapping=zigbee', ide2: 'vms-ceph:cloudinit' },
    });
    const errors = async (host: string) =>
      (await lab.ok('GET', 'cluster/mapping/usb', { 'check-node': host }))[0].errors;
    assert.deepEqual(await errors('odin'), []);

    site.absentDevices.set('odin', 'usb', 'zigbee', true);
    const message = "Invalid configuration: usb device '10c4:ea60' not found\n";
    assert.deepEqual(await errors('odin'), [{ severity: 'error', message }]);
    assert.match(await lab.task('POST', `nodes/odin/qemu/${vmid}/status/start`), /^USB Mapping invalid.* not found $/);
    assert.match(site.tasks.list()[0]!.lines.join('\n'), /^generating cloud-init ISO\nTASK ERROR: USB/);
  });
});
