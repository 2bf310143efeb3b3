import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { type Memberships } from '../../../operations/src/clients/proxmox/memberships';
import { World } from '../support/world';

const SAVED: Memberships = {
  ha: { sid: 'vm:8011', state: 'started', max_restart: 2 },
  replication: [{ id: '8011-0', target: 'pve2' }],
  pool: 'cluster',
  access: [{ type: 'user', ugid: 'anna@pve', roleid: 'PVEVMUser', propagate: 1 }],
};

describe('the Proxmox settings of a VM (HA, replication, pool, access)', () => {
  let world: World;
  const memberships = () => world.proxmox.memberships;
  const leaveBy = async (run: string): Promise<void> => {
    const { ctx, deps } = world.run(run);
    for (const step of ['turn', 'drain', 'evacuation', 'gate'] as const)
      await world.clock.run(leave(step, world.inputs('w1'), ctx, deps));
  };

  beforeEach(() => {
    world = new World();
    memberships().of.set(8011, SAVED);
    const { answers, datacenter } = world.proxmox;
    datacenter.hosts.push(...['pve2', 'pve3'].map((name) => ({ name, online: true })));
    answers.set('/version', { version: '9.0.1' });
    answers.set('/access/permissions', {
      '/': { 'Sys.Console': 1 },
      '/pool': { 'Pool.Allocate': 1 },
      '/vms': { 'VM.Replicate': 1 },
    });
  });

  it('are restored on the next VM with the same id, also by another run', async () => {
    await leaveBy('first');
    assert.deepEqual(
      Object.keys(await memberships().read(8011)),
      ['pool', 'access'],
      'nothing prevents the deletion of the VM',
    );
    memberships().of.delete(8011);
    world.proofs.set('first', true);
    const { ctx, deps } = world.run('second');
    await world.clock.run(join('drain', world.inputs('w1'), ctx, deps));
    assert.deepEqual(await memberships().read(8011), SAVED);
    assert.match(world.log, /set again .*HA resource.* 8011-0, pool cluster.* PVEVMUser of anna@pve/);
  });

  it('are removed, and the HA manager must release the VM', async () => {
    memberships().managed.add(8011);
    const leaving = leaveBy('first');
    await assert.rejects(leaving, /HA manager.*\n.*ha-manager status/);
  });

  it('keep the VM until Proxmox has deleted its replicated disks, and are all remembered', async () => {
    const jobs = [...SAVED.replication!, { id: '8011-1', target: 'pve3' }];
    memberships().of.set(8011, { replication: jobs });
    memberships().end = () => Promise.resolve();
    world.clock.after(60_000, () => void memberships().of.set(8011, { replication: jobs.slice(1) }));
    await assert.rejects(leaveBy('first'), /disks on pve3 after 900 s[^]*pvesr delete/);
    world.clock.after(60_000, () => void memberships().of.delete(8011));
    await leaveBy('first');
    const { ctx, deps } = world.run('first');
    await world.clock.run(join('drain', world.inputs('w1'), ctx, deps));
    assert.deepEqual(await memberships().read(8011), { replication: jobs });
  });

  it('are reported with a command, and not as restored, if Proxmox refuses to restore them', async () => {
    await leaveBy('first');
    let tries = 0;
    memberships().of.set(8011, { pool: 'cluster' });
    memberships().restore = () => Promise.resolve([`pveum acl modify /vms/8011 (try ${++tries})`]);
    const { ctx, deps } = world.run('first');
    await world.clock.run(join('drain', world.inputs('w1'), ctx, deps));
    assert.match(world.log, /set again in Proxmox: pool cluster$/m);
    assert.match(world.log, /left to do: .*pveum acl modify \/vms\/8011 \(try 1\)/);
  });
});
