import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('Proxmox: what an owner does in the web interface', () => {
  let lab: Lab;
  const VM = 'nodes/odin/qemu/8004';
  const KEPT = 'local-lvm:vm-9104-disk-0';

  const qm = (line: string) => lab.cluster.console.run(line.split(' '));
  const config = async (vmid = 8004) =>
    (await lab.ok('GET', `nodes/odin/qemu/${vmid}/config`)) as Record<string, string | undefined>;
  const status = async () => {
    const { status: of, qmpstatus, lock } = (await lab.ok('GET', `${VM}/status/current`)) as Record<string, string>;
    return [of, qmpstatus, lock ?? []].flat().join(' ');
  };
  const volume = (volid: string) => lab.cluster.site.volumes.find(volid, 'odin');

  beforeEach(async () => {
    lab = await Lab.start();
    lab.cluster.byHand.create({ name: 'holder', vmid: 9104, host: 'odin', options: { scsi0: 'local-lvm:3' } });
    await qm('qm set 9104 --delete scsi0');
    const options = { scsi0: 'vms-ceph:8', scsi1: KEPT, net0: 'virtio,bridge=vmbr0', onboot: '1', memory: '1024' };
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'odin', options, running: true });
  });
  afterEach(() => lab.close());

  it('pauses a VM, which still counts as running and cannot be shut down', async () => {
    assert.equal(await lab.task('POST', `${VM}/status/suspend`), 'OK');
    assert.deepEqual([await status(), lab.cluster.running(8004)], ['running paused', false]);
    assert.equal((await lab.call('POST', `${VM}/status/shutdown`)).reason, 'VM is paused - cannot shutdown');
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'VM 8004 already running');
    await qm('qm resume 8004');
    assert.deepEqual([await status(), lab.cluster.running(8004)], ['running running', true]);
  });

  it('hibernates a VM, which is locked until its next start', async () => {
    await qm('qm suspend 8004 --todisk');
    const { vmstate = '' } = await config();
    assert.equal(await status(), 'stopped stopped suspended');
    assert.ok(volume(vmstate));
    await assert.rejects(qm('qm set 8004 --cores 2'), /VM is locked \(suspended\)/);
    await qm('qm start 8004');
    assert.deepEqual(
      [await status(), (await config()).vmstate, volume(vmstate)],
      ['running running', undefined, undefined],
    );
  });

  it("rolls back the options and all disks, also another id's, but not the notes", async () => {
    volume(KEPT)!.content.state.photos = 'monday';
    assert.equal(await lab.task('POST', `${VM}/snapshot`, { snapname: 'monday' }), 'OK');
    volume(KEPT)!.content.state.photos = 'tuesday';
    await qm('qm set 8004 --memory 2048 --description new --scsi2 vms-ceph:1');
    assert.equal(await lab.task('POST', `${VM}/snapshot/monday/rollback`), 'OK');
    const { memory, description, parent, scsi2, unused0 } = await config();
    assert.deepEqual(
      [await status(), memory, description, parent, scsi2, unused0, volume(KEPT)?.content.state.photos],
      ['stopped stopped', '1024', 'new', 'monday', undefined, 'vms-ceph:vm-8004-disk-1', 'monday'],
    );
  });

  it('keeps the disks of a snapshot where they are, until the snapshot is deleted', async () => {
    await qm('qm stop 8004');
    await qm('qm snapshot 8004 monday');
    await assert.rejects(qm('qm disk move 8004 scsi1 vms-ceph --delete 1'), /disk with snapshots/);
    await assert.rejects(qm('qm disk move 8004 scsi0 --target-vmid 9104'), /used by a snapshot/);
    await assert.rejects(qm('qm template 8004'), /contains snapshots/);
    await qm('qm delsnapshot 8004 monday');
    assert.equal((await config()).parent, undefined);
    await qm('qm disk move 8004 scsi1 vms-ceph --delete 1');
    assert.equal(volume(KEPT), undefined);
  });

  it("lists the source of a moved disk as unused, and removes only the entry of another id's volume", async () => {
    await qm('qm disk move 8004 scsi1 vms-ceph');
    assert.equal((await config()).unused0, KEPT);
    await lab.ok('PUT', `${VM}/unlink`, { idlist: 'unused0', force: 1 });
    assert.equal((await config()).unused0, undefined);
    assert.ok(volume(KEPT));
  });

  it("keeps a template's disk a base image when it is moved or migrated", async () => {
    lab.cluster.byHand.create({
      name: 'talos',
      vmid: 9000,
      host: 'odin',
      options: { scsi0: 'vms-ceph:1', template: '1' },
    });
    await qm('qm disk move 9000 scsi0 local-lvm --delete');
    assert.match((await config(9000)).scsi0 ?? '', /^local-lvm:base-9000-disk-0,/);
    await qm('qm migrate 9000 thor');
    assert.ok(lab.cluster.site.volumes.find('local-lvm:base-9000-disk-0', 'thor'));
  });

  it('migrates a copy of a disk that another VM has open, and leaves the original behind', async () => {
    await qm('qm migrate 9104 thor');
    volume(KEPT)!.content.state.photos = 'new';
    assert.deepEqual(lab.cluster.site.volumes.get(KEPT, 'thor').content.state, {});
  });

  it('reassigns a disk on a shared storage that only some hosts may use', async () => {
    await qm('pvesm set vms-ceph --nodes thor,odin');
    await qm('qm stop 8004');
    await qm('qm disk move 8004 scsi0 --target-vmid 9104 --target-disk unused1');
    assert.equal((await config(9104)).unused1, 'vms-ceph:vm-9104-disk-0');
  });

  it('finds the volume of a deleted VM again with a rescan', async () => {
    await qm('qm destroy 9104');
    await lab.cluster.console.run(['qm', 'create', '9104', '--name', 'holder'], 'odin');
    await qm('qm disk rescan --vmid 9104');
    assert.equal((await config(9104)).unused0, KEPT);
  });

  for (const [change, undo, refusal] of [
    ['--disable 1', '--disable 0', "storage 'local-lvm' is disabled"],
    ['--nodes thor', '--delete nodes', "storage 'local-lvm' is not available on node 'odin'"],
    ['--content iso', '--content images', "storage 'local-lvm' does not support content-type 'vm-vol'"],
  ])
    it(`starts no VM with a disk on a storage after ${change}`, async () => {
      await qm(`pvesm set local-lvm ${change}`);
      assert.equal(await status(), 'running running');
      const usable = await lab.ok('GET', 'nodes/odin/storage', { content: 'images' });
      assert.deepEqual(
        (usable as { storage: string }[]).map(({ storage }) => storage),
        ['vms-ceph'],
      );
      await qm('qm stop 8004');
      assert.equal(await lab.task('POST', `${VM}/status/start`), refusal);
      await qm(`pvesm set local-lvm ${undo}`);
      await qm('qm start 8004');
    });

  it('removes a storage without its volumes, which return with its name', async () => {
    await lab.ok('DELETE', 'storage/local-lvm');
    assert.equal((await lab.get('nodes/odin/storage/local-lvm/content')).reason, "storage 'local-lvm' does not exist");
    await lab.ok('POST', 'storage', { storage: 'local-lvm', type: 'lvmthin' });
    assert.ok(volume(KEPT));
  });

  it('reboots a host, which starts only the VMs that have onboot', async () => {
    await qm('qm start 9104');
    await lab.ok('POST', 'nodes/odin/status', { command: 'reboot' });
    await lab.ended(lab.cluster.site.tasks.list()[0]!.upid);
    assert.deepEqual([lab.cluster.running(8004), lab.cluster.running(9104)], [true, false]);
    await lab.ok('POST', 'nodes/odin/status', { command: 'shutdown' });
    assert.equal((await lab.get(`${VM}/config`)).status, 595);
  });

  it('starts no VM whose bridge or mapping was removed', async () => {
    await qm('qm stop 8004');
    await lab.ok('DELETE', 'nodes/odin/network/vmbr0');
    await assert.rejects(qm('qm start 8004'), /bridge 'vmbr0' does not exist/);
    await lab.ok('POST', 'nodes/odin/network', { iface: 'vmbr0', type: 'bridge' });
    await qm('qm set 8004 --usb0 mapping=zigbee');
    await lab.ok('DELETE', 'cluster/mapping/usb/zigbee');
    await assert.rejects(qm('qm start 8004'), /USB mapping for 'zigbee' not found/);
  });
});
