import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('Proxmox: options with which a VM does not run', () => {
  let lab: Lab;
  const VM = 'nodes/odin/qemu/8004';
  const DISK = 'local-lvm:vm-8004-disk-0';
  const QEMU = /QEMU exited/;

  before(async () => (lab = await Lab.start()));
  after(() => lab.close());

  async function outcomeOf(options: Record<string, string>): Promise<string> {
    lab.cluster.byHand.create({ name: 'w1', vmid: 8004, host: 'odin', options: { scsi0: 'local-lvm:8' } });
    const { status, reason } = await lab.call('PUT', `${VM}/config`, options);
    const outcome = status === 200 ? await lab.task('POST', `${VM}/status/start`) : `${status} ${reason}`;
    lab.cluster.byHand.remove(8004);
    return outcome;
  }

  const CASES: [wrong: Record<string, string>, outcome: RegExp, corrected: Record<string, string>][] = [
    [{ vga: 'serial0,clipboard=vnc' }, /^500 .*not compatible with VNC clipboard/, { vga: 'std,clipboard=vnc' }],
    [{ vga: 'cirrus,memory=32' }, QEMU, { vga: 'cirrus,memory=8' }],
    [{ audio0: 'device=AC97' }, QEMU, { audio0: 'device=AC97', vga: 'virtio' }],
    [{ scsi0: `${DISK},mbps_wr_max=9` }, /^400/, { scsi0: `${DISK},mbps_wr=9,mbps_wr_max=9` }],
    [{ scsi0: `${DISK},iops_rd=9,iops_rd_max=8` }, QEMU, { scsi0: `${DISK},iops_rd=8,iops_rd_max=9` }],
    [{ scsi0: `${DISK},serial=a:b` }, /^400/, { scsi0: `${DISK},serial=a%3Ab` }],
    [{ watchdog: 'ib700' }, /^400/, { watchdog: 'i6300esb' }],
    [{ machine: 'pc-q35-4.2' }, /At least version 5.0/, { machine: 'pc-q35-10.0' }],
    [{ cpu: 'host,flags=+hv-evmcs' }, QEMU, { cpu: 'host,flags=+hv-evmcs', ostype: 'win11' }],
    [{ numa0: 'cpus=0-1', numa1: 'cpus=1' }, QEMU, { numa0: 'cpus=0', numa1: 'cpus=1' }],
  ];
  for (const [wrong, outcome, corrected] of CASES)
    it(`refuses ${JSON.stringify(wrong)}`, async () => {
      assert.match(await outcomeOf(wrong), outcome);
      assert.equal(await outcomeOf(corrected), 'OK');
    });
});
