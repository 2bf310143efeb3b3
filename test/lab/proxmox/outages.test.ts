import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { MachineNetwork } from '../../../lab/talos/network.js';
import { Lab } from './harness.js';

const VM = 'nodes/thor/qemu/8004';
const MAC = '02:00:7F:14:43:05';
const NEVER = 3_600_000;

describe('Proxmox: outages', () => {
  let lab: Lab;

  async function start(options: Parameters<typeof Lab.start>[0] = {}) {
    lab = await Lab.start(options);
    create();
  }
  function create() {
    const options = { scsi0: 'local-lvm:8', net0: `virtio=${MAC},bridge=vmbr1`, onboot: '1' };
    lab.cluster.byHand.create({ name: 'k8s-work-1', vmid: 8004, host: 'thor', options });
  }
  afterEach(() => lab.close());

  const volumes = () => lab.cluster.site.volumes.list('local-lvm', 'thor').map(({ name }) => name);

  /** @returns the task's exit status. */
  async function cutPowerIn(method: string, path: string, params = {}) {
    const upid = await lab.ok(method, path, params);
    await setImmediate();
    lab.cluster.byHand.edit(8004, { onboot: undefined });
    lab.cluster.byHand.killHost('thor');
    lab.cluster.byHand.bootHost('thor');
    return lab.cluster.site.tasks.ended(upid);
  }

  it('without a quorum, refuses what writes to /etc/pve, and still stops a VM', async () => {
    await start();
    lab.cluster.byHand.start(8004);
    for (const host of ['odin', 'heimdall']) lab.cluster.byHand.killHost(host);
    assert.equal((await lab.ok('GET', 'cluster/status'))[0].quorate, 0);
    assert.equal(await lab.task('POST', `${VM}/status/stop`), 'OK');
    for (const [method, path, params] of [
      ['POST', `${VM}/status/start`],
      ['POST', `${VM}/clone`, { newid: 8005 }],
      ['DELETE', VM],
    ] as const)
      assert.equal((await lab.call(method, path, params)).reason, 'cluster not ready - no quorum?');
    assert.match((await lab.call('PUT', `${VM}/config`, { cores: 2 })).reason, /8004.conf.tmp.* Permission denied$/);
    lab.cluster.byHand.bootHost('odin');
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'OK');
  });

  it('starts the guests of a host that has booted only when the quorum is back', async () => {
    await start();
    for (const host of ['thor', 'odin', 'heimdall']) lab.cluster.byHand.killHost(host);
    lab.cluster.byHand.bootHost('thor');
    assert.deepEqual(lab.cluster.site.tasks.list(), []);
    lab.cluster.byHand.bootHost('odin');
    assert.equal(await lab.ended(lab.cluster.site.tasks.list()[0]!.upid), 'OK');
    assert.ok(lab.cluster.running(8004));
  });

  it('leaves only a lock and a volume of a clone that dies with its host', async () => {
    await start({ durations: { clone: NEVER } });
    assert.equal(await cutPowerIn('POST', `${VM}/clone`, { newid: 8005, name: 'new' }), 'unexpected status');
    const config = await lab.ok('GET', 'nodes/thor/qemu/8005/config');
    assert.deepEqual([Object.keys(config).sort(), config.lock], [['description', 'digest', 'lock'], 'clone']);
    assert.deepEqual(volumes(), ['vm-8004-disk-0', 'vm-8005-disk-0']);
    assert.equal(await lab.task('DELETE', 'nodes/thor/qemu/8005'), 'VM is locked (clone)');
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'OK', 'no lock file is held');
  });

  it('cannot remove the configuration of a clone that fails for a lost quorum', async () => {
    await start({ stepped: true, durations: { clone: 1000 } });
    const upid = await lab.ok('POST', `${VM}/clone`, { newid: 8005 });
    for (const host of ['odin', 'heimdall']) lab.cluster.byHand.killHost(host);
    assert.match(await lab.ended(upid), /^clone failed: .* Permission denied$/);
    assert.deepEqual([lab.cluster.site.vms.find(8005)?.lock, volumes()], ['clone', ['vm-8004-disk-0']]);
  });

  it('leaves a VM without its system disk if its deletion dies, and that VM cannot start', async () => {
    await start({ durations: { destroy: NEVER } });
    assert.equal(await cutPowerIn('DELETE', VM), 'unexpected status');
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'no such logical volume pve/vm-8004-disk-0');
  });

  it('leaves the lock of a migration that dies', async () => {
    await start({ durations: { clone: NEVER } });
    await cutPowerIn('POST', `${VM}/migrate`, { target: 'odin' });
    assert.equal((await lab.ok('GET', `${VM}/config`)).lock, 'migrate');
  });

  it('lists a dead storage as inactive, and has no volume there after its disk was replaced', async () => {
    await start();
    lab.cluster.byHand.start(8004);
    lab.cluster.byHand.failStorage('thor', 'local-lvm');
    const { enabled, active } = await lab.ok('GET', 'nodes/thor/storage/local-lvm/status');
    assert.deepEqual([enabled, active], [1, 0]);
    assert.equal((await lab.get('nodes/thor/storage/local-lvm/content')).reason, 'no such logical volume pve/data');
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'no such logical volume pve/data');
    lab.cluster.byHand.replaceStorageDisk('thor', 'local-lvm');
    assert.deepEqual(await lab.ok('GET', 'nodes/thor/storage/local-lvm/content'), []);
    assert.equal(await lab.task('POST', `${VM}/status/start`), 'no such logical volume pve/vm-8004-disk-0');
  });

  it('gives a guest the address of its lease, and no network on a bridge without an uplink', async () => {
    await start();
    const hardware = () => lab.cluster.hardware(8004)!;
    const isCutOff = () => new MachineNetwork(undefined, hardware(), 'eth0').cutOff;
    assert.deepEqual([hardware().ipConfigs, isCutOff()], [[{ address: '127.20.67.5/16' }], false]);
    lab.cluster.site.dhcp.leases.set(MAC, '127.20.67.6');
    lab.world.faults.set('bridge-without-uplink', 'thor');
    assert.deepEqual([hardware().ipConfigs, isCutOff()], [[{ address: '127.20.67.6/16' }], true]);
  });

  it('as 9.3, restores a backup over a VM that was replaced since only if that is allowed', async () => {
    await start();
    await lab.task('POST', 'nodes/thor/vzdump', { vmid: 8004, storage: 'local' });
    const archive = lab.cluster.site.volumes.all().find(({ backup }) => backup)!.volid;
    const restore = (more = {}) => lab.task('POST', 'nodes/thor/qemu', { vmid: 8004, archive, force: 1, ...more });
    assert.equal(await restore(), 'OK');
    lab.cluster.byHand.remove(8004);
    create();
    assert.match(await restore(), /^backup belongs to another guest: .* use 'allow-identity-mismatch'/);
    assert.equal(await restore({ 'allow-identity-mismatch': 1 }), 'OK');
    assert.match(await restore(), /^backup belongs to another guest/, 'the VM has kept its own uid');
  });
});
