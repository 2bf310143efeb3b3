import assert from 'node:assert/strict';
import { homeInventory } from '../../../lab/inventory/home.js';
import { reportFigures } from '../../../lab/proxmox/reporting.js';
import { testNetwork } from '../../support/network';
import { Lab } from './harness.js';

describe('Proxmox: answers of a single host, as Proxmox VE 9.2 gives them', () => {
  const VM = 'nodes/baldar/qemu/100';
  let lab: Lab;
  beforeEach(async () => {
    lab = await Lab.start({ inventory: homeInventory(testNetwork(102), 1) });
    await lab.task('POST', 'nodes/baldar/qemu', { vmid: 100, scsi0: 'local-lvm:1', tags: 'photos' });
    reportFigures(lab.cluster.site);
  });
  afterEach(() => lab.close());

  const get = (path: string) => lab.ok('GET', path);
  const column = async (path: string, key: string): Promise<unknown[]> =>
    ((await get(path)) as Record<string, unknown>[]).map((row) => row[key]);

  it('has no cluster in its status', async () => {
    assert.deepEqual(await column('cluster/status', 'type'), ['node']);
    assert.deepEqual(await column('cluster/status', 'nodeid'), [0]);
  });

  it('shows the whole access control list to a token with Sys.Audit, and nothing to one without rights', async () => {
    const paths = async (token: string): Promise<string[]> => {
      lab.cluster.site.tokens.add(token);
      const { data } = await lab.call('GET', 'access/acl', {}, { token });
      return (data as { path: string }[]).map(({ path }) => path);
    };
    assert.deepEqual([await paths('prox-ops@pve!a=1'), await paths('anna@pve!a=1')], [['/'], []]);
  });

  it('lists no firewall rules for a new VM', async () => {
    assert.deepEqual(await get(`${VM}/firewall/rules`), []);
  });

  it('gives the creation time of an LVM volume as text, and its path in the volume group', async () => {
    const content = 'nodes/baldar/storage/local-lvm/content';
    assert.equal(typeof (await column(content, 'ctime'))[0], 'string');
    assert.equal((await get(`${content}/vm-100-disk-0`)).path, '/dev/pve/vm-100-disk-0');
  });

  it('has a blank boot order after the only disk is detached', async () => {
    await lab.ok('PUT', `${VM}/config`, { delete: 'scsi0' });
    assert.equal((await get(`${VM}/config`)).boot, ' ');
  });

  it('gives the limits of an HA resource as numbers, and lists the quorum before the resources', async () => {
    await lab.ok('POST', 'cluster/ha/resources', { sid: 'vm:100', max_restart: 3, comment: '4' });
    const [resource] = await get('cluster/ha/resources');
    assert.deepEqual([resource.max_restart, resource.comment], [3, '4']);
    assert.deepEqual(await column('cluster/ha/status/current', 'type'), ['quorum', 'service']);
  });

  it('lists the members of a pool without their pool and tags', async () => {
    await lab.ok('POST', 'pools', { poolid: 'family' });
    await lab.ok('PUT', 'pools', { poolid: 'family', vms: 100 });
    const [{ vmid, pool, tags }] = (await get('pools?poolid=family'))[0].members;
    assert.deepEqual([vmid, pool, tags], [100, undefined, undefined]);
  });

  for (const [key, omitting, having] of [
    ['shared', 'storage', 'cluster/resources?type=storage'],
    ['cgroup-mode', 'nodes', 'cluster/resources?type=node'],
    ['diskread', 'nodes/baldar/qemu', 'cluster/resources?type=vm'],
  ] as const)
    it(`has ${key} in ${having}, but not in ${omitting}`, async () => {
      assert.equal((await column(omitting, key))[0], undefined);
      assert.equal(typeof (await column(having, key))[0], 'number');
    });
});
