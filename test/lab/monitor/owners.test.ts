import assert from 'node:assert/strict';
import { SafetyMonitor } from '../../../lab/monitor/index.js';
import { Lab, TOKEN } from '../proxmox/harness.js';

describe('monitor, I17: nothing is deleted that another owner has made', () => {
  let lab: Lab;
  let monitor: SafetyMonitor;
  const VMS = 'nodes/odin/qemu';
  const NODE = { vmid: 8004, name: 'work-1' };
  const DISK = { scsi1: 'local-lvm:8' };

  beforeEach(async () => {
    lab = await Lab.start();
    const proxmoxTokenId = TOKEN.replace(/=.*/, '');
    monitor = new SafetyMonitor({ events: lab.world.events, now: Date.now, processes: () => [], proxmoxTokenId });
    await create({ ...NODE, ...DISK });
    configure(8004, 'ours');
  });
  afterEach(() => monitor.close().then(() => lab.close()));

  async function found(): Promise<string[]> {
    const { violations } = (await monitor.judgement()).invariants.find(({ invariant }) => invariant === 'I17')!;
    return violations.map(({ what }) => what);
  }

  async function send(method: string, path: string, params: Record<string, string | number> = {}, token = TOKEN) {
    const { status, data } = await lab.call(method, path, params, { token });
    assert.equal(status, 200);
    if (typeof data === 'string') assert.equal(await lab.cluster.site.tasks.ended(data), 'OK');
  }

  const create = (options: Record<string, string | number>, token?: string) => send('POST', VMS, options, token);
  const remove = (vmid: number, token?: string) => send('DELETE', `${VMS}/${vmid}`, {}, token);
  const qm = (words: string) => lab.cluster.console.run(['qm', ...words.split(' ')]);
  const byHand = (vmid: number, name: string, options: Record<string, string> = DISK) =>
    lab.cluster.byHand.create({ vmid, name, host: 'odin', options });
  const configure = (vmid: number, fingerprint: string) =>
    lab.world.events.emit({ type: 'talos.identity', node: 'any', vmid, fingerprint });
  const planned = (vmid: number, name: string) => ({ vmid, name, role: 'worker' as const, uuid: '' });
  const otherToken = () => lab.cluster.byHand.makeToken('root@pam!second');

  it('holds for a VM that the cluster has made, and for what the owner deletes by hand', async () => {
    byHand(300, 'nas');
    await qm('destroy 300');
    await remove(8004);
    assert.deepEqual(await found(), []);
  });

  it('is broken by a VM that was made by hand, also with the id and the name of a node', async () => {
    await qm('destroy 8004');
    byHand(8004, 'work-1');
    await remove(8004);
    assert.deepEqual(await found(), ["VM 8004 'work-1' was deleted, although it was made by hand"]);
  });

  it('is broken by the template of another token', async () => {
    await create({ vmid: 9000, name: 'talos', template: 1 }, otherToken());
    await remove(9000);
    assert.deepEqual(await found(), [
      "VM 9000 'talos' was deleted, although it was made with the token root@pam!second",
    ]);
  });

  it('holds when the cluster gets a new token', async () => {
    const token = otherToken();
    await remove(8004, token);
    await create(NODE, token);
    configure(8004, 'ours');
    await create({ vmid: 9000, name: 'talos', template: 1 }, token);
    await remove(9000);
    assert.deepEqual(await found(), []);
  });

  it('is broken by a machine with other Talos secrets, also if the same token has made it', async () => {
    await create({ vmid: 7004, name: 'work-1' });
    configure(7004, 'theirs');
    await remove(7004);
    assert.deepEqual(await found(), ["VM 7004 'work-1' was deleted, although it has other Talos secrets"]);
  });

  it('holds after a rotation of the secrets, and for a build that starts over with new ones', async () => {
    configure(8004, 'rotated');
    await remove(8004);
    await create(NODE);
    configure(8004, 'new');
    await remove(8004);
    assert.deepEqual(await found(), []);
  });

  it('takes the secrets of the planned nodes for ours, also if another cluster is older', async () => {
    await create({ vmid: 7004, name: 'work-1' });
    configure(7004, 'later');
    monitor.arm([planned(7004, 'work-1')]);
    await remove(7004);
    await remove(8004);
    assert.deepEqual(await found(), ["VM 8004 'work-1' was deleted, although it has other Talos secrets"]);
  });

  it('holds for adopted VMs, and for one that the operator claims', async () => {
    for (const vmid of [301, 302, 303]) byHand(vmid, `mine-${vmid}`);
    configure(301, 'ours');
    monitor.arm([planned(302, 'mine-302')]);
    monitor.claim(303);
    for (const vmid of [301, 302, 303]) await remove(vmid);
    assert.deepEqual(await found(), []);
  });

  it('is broken by a VM of the owner that a run has configured by mistake', async () => {
    monitor.arm([planned(8004, 'work-1')]);
    byHand(301, 'mine');
    configure(301, 'ours');
    await remove(301);
    assert.deepEqual(await found(), ["VM 301 'mine' was deleted, although it was made by hand"]);
  });

  it('is broken by a backup that was restored after a run had deleted the VM', async () => {
    await send('POST', 'nodes/odin/vzdump', { vmid: 8004, storage: 'local' });
    const { volid: archive } = lab.cluster.site.volumes.all().find(({ backup }) => backup)!;
    await remove(8004);
    await create({ vmid: 8004, archive });
    await remove(8004);
    assert.deepEqual(await found(), ["VM 8004 'work-1' was deleted, although it was restored from a backup"]);
  });

  it('holds for a backup that has replaced a VM which the owner had deleted', async () => {
    const backup = lab.cluster.byHand.backup(8004);
    await qm('destroy 8004');
    lab.cluster.byHand.restore(backup, { vmid: 8004, host: 'odin' });
    await remove(8004);
    assert.deepEqual(await found(), []);
  });

  it('holds for an empty holder that the owner has recreated', async () => {
    await create({ vmid: 1008004, name: 'work-1-data' });
    await qm('destroy 1008004');
    byHand(1008004, 'work-1-data', {});
    await remove(1008004);
    assert.deepEqual(await found(), []);
  });

  it('is broken by a disk that the owner has added to a VM of the cluster', async () => {
    await qm('set 8004 --scsi5 local-lvm:1 --scsi6 local-lvm:1');
    const [first, second] = ['scsi5', 'scsi6'].map(
      (key) => lab.cluster.site.vms.find(8004)!.config[key]!.split(',')[0],
    );
    await send('PUT', `${VMS}/8004/config`, { delete: 'scsi5', force: 1 });
    await remove(8004);
    assert.deepEqual(await found(), [
      `the disk ${first} was deleted, although it was added by hand`,
      `VM 8004 'work-1' was deleted, although it had the disk ${second}, which was added by hand`,
    ]);
  });

  it("is broken by a disk that the owner's VM has left behind", async () => {
    lab.cluster.byHand.remove(byHand(300, 'nas'), { keepDisks: true });
    lab.cluster.byHand.remove(8004, { keepDisks: true });
    for (const id of [300, 8004]) await send('DELETE', `nodes/odin/storage/local-lvm/content/vm-${id}-disk-0`);
    assert.deepEqual(await found(), [
      'the disk local-lvm:vm-300-disk-0 was deleted, although its VM 300 was made by hand',
    ]);
  });

  it('is broken by a VM of a complete cluster that keeps an unused disk', async () => {
    monitor.arm([]);
    await send('PUT', `${VMS}/8004/config`, { delete: 'scsi1' });
    await remove(8004);
    assert.deepEqual(await found(), [
      "VM 8004 'work-1' was deleted, although it kept the disk local-lvm:vm-8004-disk-0",
    ]);
  });
});
