import assert from 'node:assert/strict';
import { ProxmoxMemberships } from '../../../operations/src/clients/proxmox/memberships';
import type { ProxmoxWriter } from '../../../operations/src/clients/proxmox/writer';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import { Lab } from './harness.js';

describe('Proxmox: memberships of a VM', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());

  const VM = 'nodes/odin/qemu/100';

  beforeEach(async () => {
    const { byHand, site } = lab.cluster;
    for (const vmid of [100, 101]) {
      if (site.vms.find(vmid)) byHand.remove(vmid);
      byHand.create({ name: `node-${vmid}`, host: 'odin', vmid, options: { scsi0: 'vms-ceph:1' } });
    }
    site.memberships.ha = [{ sid: 'vm:100', type: 'vm', state: 'started', comment: 'critical' }];
    site.memberships.rules = [
      { rule: 'alone', resources: 'vm:100' },
      { rule: 'both', resources: 'vm:100,vm:101' },
    ];
    site.memberships.replication = [{ id: '100-0', guest: 100, type: 'local', target: 'thor', schedule: '*/15' }];
    site.memberships.copies.clear();
    site.memberships.backup = [
      { id: 'nightly', vmid: '100,101' },
      { id: 'weekly', vmid: '100' },
    ];
    if (!site.pools.all().some(({ poolid }) => poolid === 'cluster')) site.pools.create('cluster');
    site.pools.add('cluster', 100);
    await lab.ok('PUT', 'access/acl', { path: '/vms/100', users: 'anna@pve', roles: 'PVEAuditor' });
  });

  const labMemberships = () => {
    const { ha, rules, replication, backup } = lab.cluster.site.memberships;
    const acl = lab.cluster.site.access.entries.filter(({ path }) => path === '/vms/100');
    return {
      ha: ha.length,
      rules: rules.map(({ resources }) => resources),
      replication: replication.length,
      backup: backup.map(({ vmid }) => vmid),
      pool: lab.cluster.site.pools.poolOf(100),
      acl: acl.length,
    };
  };

  it('removes a purged VM from rules and jobs, and keeps their other members', async () => {
    assert.equal(await lab.task('DELETE', VM, { purge: 1 }), 'OK');
    const left = { ha: 0, rules: ['vm:101'], replication: 0, backup: ['101'], pool: undefined, acl: 0 };
    assert.deepEqual(labMemberships(), left);
  });

  it('refuses to delete a VM without purge while HA or replication uses it', async () => {
    assert.match((await lab.call('DELETE', VM)).reason, /used in HA resources and purge parameter not set/);
    await lab.ok('DELETE', 'cluster/ha/resources/vm:100', { purge: 0 });
    assert.match((await lab.call('DELETE', VM)).reason, /There is a replication job '100-0' for guest '100'/);
    await lab.ok('DELETE', 'cluster/replication/100-0', { force: 1 });
    assert.equal(await lab.task('DELETE', VM), 'OK');
    const left = { ha: 0, rules: ['vm:100', 'vm:100,vm:101'], replication: 0, pool: undefined, acl: 0 };
    assert.deepEqual(labMemberships(), { ...left, backup: ['100,101', '100'] });
  });

  const api = {
    call: async (method: string, path: string) => {
      const { status, reason, data } = await lab.call(method, path.slice(1));
      if (status !== 200) throw new ProxmoxError(reason, status);
      return data as unknown;
    },
  };
  const memberships = new ProxmoxMemberships(api as unknown as ProxmoxWriter);

  it('lets prox-ops remove the memberships before a deletion and restore them after it', async () => {
    const before = labMemberships();
    const noted = await memberships.read(100);
    await memberships.end(100, noted);
    await memberships.end(100, noted);
    assert.deepEqual([await memberships.isManaged(100), await memberships.isManaged(100)], [true, false]);
    assert.equal(await lab.task('DELETE', VM), 'OK');
    lab.cluster.byHand.create({ name: 'node-100', host: 'odin', vmid: 100, options: { scsi0: 'vms-ceph:1' } });
    assert.deepEqual(await memberships.restore(100, noted), []);
    assert.deepEqual(await memberships.restore(100, noted), []);
    assert.deepEqual(labMemberships(), before);
    assert.deepEqual(await memberships.read(100), noted);
    assert.deepEqual([...lab.cluster.site.memberships.replicationErrors], []);
  });

  it('cannot replicate the next VM after a job was removed with force, which leaves the old copy', async () => {
    const { byHand, site } = lab.cluster;
    const noted = await memberships.read(100);
    await lab.ok('DELETE', 'cluster/replication/100-0', { force: 1 });
    byHand.remove(100);
    byHand.create({ name: 'node-100', host: 'odin', vmid: 100 });
    await memberships.restore(100, noted);
    await memberships.read(100);
    assert.match(site.memberships.replicationErrors.get('100-0') ?? '', /^No common base snapshot/);
  });

  it('lets prox-ops keep a job whose removal has not run when the node returns unchanged', async () => {
    const noted = await memberships.read(100);
    lab.world.faults.set('host-offline', 'thor');
    await memberships.end(100, noted);
    assert.deepEqual(await memberships.restore(100, noted), []);
    lab.world.faults.clear();
    await memberships.read(100);
    assert.deepEqual((await memberships.read(100)).replication, noted.replication);
  });

  it('only queues the start and the stop of an HA resource', async () => {
    const {
      memberships: { ha },
      vms,
    } = lab.cluster.site;
    ha[0]!.state = 'stopped';
    const started = new Promise((resolve) => lab.world.events.on('vm.started', resolve));
    assert.match(await lab.ok('POST', `${VM}/status/start`), /:hastart:/);
    await started;
    assert.equal(await memberships.isKeptRunning(100), true);
    const { off } = lab.cluster.site.whenOff(vms.find(100)!);
    assert.match(await lab.ok('POST', `${VM}/status/shutdown`), /:hastop:/);
    await off;
    assert.equal(await memberships.isKeptRunning(100), false);
  });

  it('lets prox-ops see that HA may still start a VM until its host has confirmed the stop', async () => {
    const { ha, stopping } = lab.cluster.site.memberships;
    ha[0]!.state = 'stopped';
    stopping.add('vm:100');
    assert.equal(await memberships.isKeptRunning(100), true);
    stopping.clear();
    assert.equal(await memberships.isKeptRunning(100), false);
  });

  it('refuses to change a VM while a backup has locked it', async () => {
    await lab.ok('PUT', `${VM}/config`, { lock: 'backup' });
    assert.equal((await lab.call('PUT', `${VM}/config`, { cores: 2 })).reason, 'VM is locked (backup)');
    await lab.ok('PUT', `${VM}/config`, { delete: 'lock' });
    await lab.ok('PUT', `${VM}/config`, { cores: 2 });
  });

  it('shows and moves a VM that HA manages', async () => {
    const [managed, other] = ['cluster/ha/resources/vm:100', 'cluster/ha/resources/vm:101'];
    assert.equal((await lab.ok('GET', managed)).comment, 'critical');
    assert.equal((await lab.call('GET', other)).reason, "no such resource 'vm:101'");
    assert.match((await lab.call('POST', `${other}/migrate`, { node: 'thor' })).reason, /is not HA managed/);
    await lab.ok('POST', `${managed}/migrate`, { node: 'thor' });
    const { locks, vms } = lab.cluster.site;
    await locks.hold(100, () => Promise.resolve());
    assert.equal(vms.find(100)?.host, 'thor');
  });

  it('also deletes another cluster’s disks with the VM’s id on shared storage, if unreferenced disks are included', async () => {
    const { volumes } = lab.cluster.site;
    const foreign = () => volumes.allocate({ storage: 'vms-ceph', host: 'odin', vmid: 101, bytes: 1 }).volid;
    const kept = foreign();
    assert.equal(await lab.task('DELETE', 'nodes/odin/qemu/101', { purge: 1 }), 'OK');
    assert.ok(volumes.find(kept, 'odin'));
    lab.cluster.byHand.create({ name: 'node-101', host: 'odin', vmid: 101, options: { scsi0: 'vms-ceph:1' } });
    const options = { purge: 1, 'destroy-unreferenced-disks': 1 };
    assert.equal(await lab.task('DELETE', 'nodes/odin/qemu/101', options), 'OK');
    assert.equal(volumes.find(kept, 'odin'), undefined);
  });
});
