import assert from 'node:assert/strict';
import type { SiteStorage } from '../../../../../operations/src/clients/proxmox/inventory';
import type { NodeChange } from '../../../../../operations/src/preflight/request';
import type { PreparedTemplate } from '../../../../../operations/src/preflight/request';
import { change, cluster, preflight, type ChangeFields, HARDWARE } from '../../../support/preflight';
import type { World } from '../../../support/world';

describe('preflight of a rollout: the space for system disks', () => {
  let world: World;
  beforeEach(() => (world = cluster()));

  /** Each VM has 100 GiB, by default on `ceph`. */
  function onTank(name: string, size = 100, more: ChangeFields = {}): NodeChange {
    const disks = [{ storage: 'tank', size }];
    return change(world, name, { vm: { storage: 'ceph' }, hardware: { ...HARDWARE, disks }, ...more });
  }

  async function found(
    free: number,
    changes: NodeChange[],
    more: Partial<SiteStorage> = {},
    prepare: PreparedTemplate[] = [],
  ): Promise<string[]> {
    const { datacenter } = world.proxmox;
    const [ceph] = datacenter.storages as [SiteStorage];
    const tank = { ...ceph, name: 'tank', kind: 'lvm', shared: false, free: free * 2 ** 30, ...more };
    world.proxmox.datacenter = { ...datacenter, storages: [ceph, tank] };
    const findings = await preflight(world, changes, { prepare });
    return findings
      .filter(({ code = '' }) => /disk/.test(code))
      .map(({ severity, code, node }) => `${severity} ${code} ${node}`);
  }

  it('does not count the old disk if that is on another storage', async () => {
    assert.deepEqual(await found(30, [onTank('w1')]), ['blocker disk-does-not-fit w1']);
    assert.deepEqual(await found(30, [onTank('w1', 50)]), ['blocker disk-does-not-fit w1']);
    assert.deepEqual(await found(30, [onTank('w1')], { kind: 'lvmthin' }), ['warning disk-may-not-fit w1']);
    assert.deepEqual(await found(30, [onTank('w1', 130, { vm: { storage: 'tank' } })]), []);
  });

  it('only warns if the disk fits in place of an old one whose storage is not known', async () => {
    const unknown = onTank('w1');
    delete unknown.vm.storage;
    assert.deepEqual(await found(30, [unknown]), ['warning disk-may-not-fit w1']);
  });

  it('adds up all nodes that move, grow or are new', async () => {
    assert.deepEqual(await found(200, [onTank('w1'), onTank('w2')]), []);
    assert.deepEqual(await found(199, [onTank('w1'), onTank('w2')]), ['blocker disk-does-not-fit w2']);
    const grown = ['w1', 'w2'].map((name) => onTank(name, 120, { action: 'upgrade', vm: { storage: 'tank' } }));
    assert.deepEqual(await found(30, grown), ['blocker disk-does-not-fit w2']);
    const added = onTank('w1', 100, { name: 'w9', vmId: 999, action: 'add' });
    assert.deepEqual(await found(150, [added, onTank('w2')]), ['blocker disk-does-not-fit w2']);
    assert.deepEqual(await found(150, [onTank('w2'), added]), ['blocker disk-does-not-fit w9']);
  });

  it('counts the space that a node frees only for the nodes after it', async () => {
    const leaves = change(world, 'w1', { vm: { storage: 'tank' } });
    assert.deepEqual(await found(10, [leaves, onTank('w2')]), []);
    assert.deepEqual(await found(10, [onTank('w2'), leaves]), ['blocker disk-does-not-fit w2']);
  });

  it('counts the templates that the rollout creates there first', async () => {
    const disk = { storage: 'tank', size: 10 };
    const template = { vmId: 9001, name: 'talos-next', host: 'pve1', disk, imageStorage: 'local' };
    assert.deepEqual(await found(105, [onTank('w1')], {}, [template]), ['blocker disk-does-not-fit w1']);
    assert.deepEqual(await found(110, [onTank('w1')], {}, [template]), []);
  });

  it('counts the old disk on a shared storage for a node that moves to another host', async () => {
    world.proxmox.datacenter.hosts.push({ name: 'pve2', online: true });
    world.proxmox.vms.get(8011)!.host = 'pve2';
    const moved = onTank('w1', 100, { vm: { storage: 'tank' } });
    assert.deepEqual(await found(30, [moved], { shared: true }), []);
    assert.deepEqual(await found(30, [moved]), ['blocker disk-does-not-fit w1']);
  });

  it('blocks on ZFS, unless that is sparse', async () => {
    const grown = onTank('w1', 200, { vm: { storage: 'tank' } });
    assert.deepEqual(await found(30, [grown], { kind: 'zfspool' }), ['blocker disk-does-not-fit w1']);
    assert.deepEqual(await found(30, [grown], { kind: 'zfspool', sparse: true }), ['warning disk-may-not-fit w1']);
    const added = [8, 9].map((id) => onTank('w1', 20, { name: `w${id}`, vmId: 990 + id, action: 'add' }));
    assert.deepEqual(await found(30, added, { kind: 'zfspool' }), ['blocker no-space-for-new-disks w8']);
  });
});
