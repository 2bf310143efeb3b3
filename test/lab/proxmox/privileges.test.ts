import assert from 'node:assert/strict';
import { Lab } from './harness.js';

describe('Proxmox: privileges', () => {
  let lab: Lab;
  let token: string;

  before(async () => {
    lab = await Lab.start();
    token = lab.cluster.byHand.makeToken('prox-ops@pve!ops');
    lab.cluster.byHand.create({ name: 'node', host: 'odin', vmid: 100, options: { scsi0: 'vms-ceph:1' } });
  });
  after(() => lab.close());
  afterEach(() => lab.world.faults.clear());

  const call = (method: string, path: string, params: Record<string, string | number> = {}) =>
    lab.call(method, path, params, { token });
  const VM = 'nodes/odin/qemu/100';

  for (const { lacks, where, method, path, params = {} } of [
    { lacks: 'VM.Audit', where: '/vms/100', method: 'GET', path: `${VM}/config` },
    { lacks: 'VM.Allocate', where: '/vms/100', method: 'DELETE', path: VM },
    { lacks: 'VM.PowerMgmt', where: '/vms/100', method: 'POST', path: `${VM}/status/start` },
    { lacks: 'VM.Clone', where: '/vms/100', method: 'POST', path: `${VM}/clone`, params: { newid: 101 } },
    { lacks: 'VM.Migrate', where: '/vms/100', method: 'POST', path: `${VM}/migrate`, params: { target: 'thor' } },
    { lacks: 'VM.Config.CPU', where: '/vms/100', method: 'PUT', path: `${VM}/config`, params: { cores: 2 } },
    { lacks: 'VM.Config.CDROM', where: '/vms/100', method: 'PUT', path: `${VM}/config`, params: { ide3: 'none' } },
    { lacks: 'Sys.Modify', where: '/', method: 'PUT', path: `${VM}/config`, params: { startup: 'order=1' } },
    {
      lacks: 'SDN.Use',
      where: '/sdn/zones/localnetwork/vmbr0/62',
      method: 'PUT',
      path: `${VM}/config`,
      params: { net0: 'virtio,bridge=vmbr0,tag=62' },
    },
    {
      lacks: 'Datastore.AllocateSpace',
      where: '/storage/vms-ceph',
      method: 'PUT',
      path: `${VM}/config`,
      params: { scsi1: 'vms-ceph:1' },
    },
  ]) {
    it(`refuses ${method} ${path} ${JSON.stringify(params)} without ${lacks}`, async () => {
      lab.world.faults.set('privilege-missing', lacks);
      const { status, reason } = await call(method, path, params);
      assert.deepEqual([status, reason], [403, `Permission check failed (${where}, ${lacks})`]);
    });
  }

  it('omits what the token may not see from lists', async () => {
    const seen = async () => {
      const rows = (await call('GET', 'cluster/resources')).data as { type: string; maxmem?: number }[];
      const hosts = rows.filter(({ type, maxmem }) => type === 'node' && maxmem !== undefined);
      return [...new Set(rows.map(({ type }) => type)), hosts.length > 0];
    };
    assert.deepEqual(await seen(), ['qemu', 'node', 'storage', true]);
    for (const name of ['VM.Audit', 'Datastore.Audit', 'Sys.Audit']) lab.world.faults.set('privilege-missing', name);
    assert.deepEqual(await seen(), ['node', false]);
  });

  it('answers access/permissions by path, and replaces inherited entries further down', async () => {
    const acl = { path: '/vms/100', users: 'prox-ops@pve', roles: 'PVEAuditor', propagate: 0 };
    await lab.ok('PUT', 'access/acl', acl);
    const { data } = await call('GET', 'access/permissions');
    assert.deepEqual(
      [data['/']['VM.Clone'], data['/vms']['VM.Clone'], data['/vms/100']['VM.Clone']],
      [1, 1, undefined],
    );
    assert.equal(data['/vms/100']['VM.Audit'], 0);
    const one = await call('GET', 'access/permissions', { path: '/vms/100' });
    assert.deepEqual(one.data, { '/vms/100': data['/vms/100'] });
    await lab.ok('PUT', 'access/acl', { ...acl, delete: 1 });
  });

  it('refuses to grant more than the token’s own privileges', async () => {
    const { status, reason, body } = await call('PUT', 'access/acl', {
      path: '/vms/100',
      users: 'me@pve',
      roles: 'Administrator',
    });
    assert.deepEqual([status, reason], [500, 'ACL update failed: 400 Parameter verification failed.']);
    assert.match(body.message ?? '', /\nrole: Cannot add role 'Administrator' - requires 'Permissions\.Modify'/);
  });
});
