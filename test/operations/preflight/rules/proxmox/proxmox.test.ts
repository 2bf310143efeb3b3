import assert from 'node:assert/strict';
import { assertBlocks, change, cluster, preflight, HARDWARE } from '../../../support/preflight';
import type { World } from '../../../support/world';
import { newVmFindings } from '../../../../../operations/src/preflight/rules/proxmox/newVms';

describe('preflight of a rollout: Proxmox', () => {
  let world: World;

  beforeEach(() => {
    world = cluster();
  });

  it('blocks a VM whose larger disk does not fit on the storage, because its node would stay out of service', async () => {
    const found = async (kind: string, size: number) => {
      const { datacenter } = world.proxmox;
      const storages = datacenter.storages.map((storage) => ({ ...storage, kind, free: 50 * 2 ** 30 }));
      world.proxmox.datacenter = { ...datacenter, storages };
      const grown = change(world, 'w1', { hardware: { ...HARDWARE, disks: [{ storage: 'ceph', size }] } });
      return (await preflight(world, [grown])).flatMap((one) => [one.severity, one.code, one.expected, one.found]);
    };
    // The old VM has 100 GiB.
    assert.deepEqual(await found('lvm', 150), []);
    const sizes = ['100.0 GiB more for VM 8011', '50.0 GiB free'];
    assert.deepEqual(await found('lvm', 200), ['blocker', 'disk-does-not-fit', ...sizes]);
    assert.deepEqual(await found('rbd', 200), ['warning', 'disk-may-not-fit', ...sizes]);
  });

  it('never suggests another VM id for a running node that an old state does not know', async () => {
    const found = () => preflight(world, [change(world, 'w1', { action: 'add' })]);
    assertBlocks(await found(), 'vm-id-in-use', 'Never delete it');
    Object.assign(world.proxmox.vms.get(8011)!, { name: 'nas' });
    assertBlocks(await found(), 'vm-id-in-use', 'another vmId');
  });

  it('continues with the VM that the state has from an interrupted first join', async () => {
    const found = await preflight(world, [change(world, 'w1', { action: 'add', vm: { name: 'w1' } })]);
    assert.deepEqual(
      found.filter(({ topic }) => topic === 'proxmox'),
      [],
    );
  });

  it("keeps the released code for a new node's system disk that does not fit", async () => {
    const site = await world.proxmox.site();
    const storages = site.storages.map((storage) => ({ ...storage, kind: 'lvm', free: 2 ** 30 }));
    world.proxmox.site = () => Promise.resolve({ ...site, storages });
    const hardware = { cores: 1, memory: 4096, disks: [{ storage: 'ceph', size: 20 }], bridges: [] };
    const found = await preflight(world, [change(world, 'w1', { action: 'add', vmId: 999, hardware })]);
    assert.ok(found.some(({ code }) => code === 'disk-does-not-fit'));
  });

  it('adds up the memory and all disks of new VMs', async () => {
    const site = await world.proxmox.site();
    const disks = [20, 30].map((size) => ({ storage: 'ceph', size }));
    const one = change(world, 'w1', { action: 'add', hardware: { cores: 1, memory: 4096, disks, bridges: [] } });
    const found = (kind: string, space: number, memory = 8): string => {
      const storages = site.storages.map((storage) => ({ ...storage, kind, free: space * 2 ** 30 }));
      const hosts = site.hosts.map((host) => ({ ...host, memory: memory * 2 ** 30, memoryUsed: 0 }));
      const findings = newVmFindings({ ...site, storages, hosts }, [one, { ...one, name: 'w2' }]);
      return findings.map(({ severity, code }) => `${severity} ${code}`).join();
    };
    assert.equal(found('lvm', 100), '');
    assert.equal(found('lvm', 99), 'blocker no-space-for-new-disks');
    assert.equal(found('lvmthin', 99), 'warning no-space-for-new-disks');
    assert.equal(found('lvmthin', 0), 'blocker no-space-for-new-disks');
    assert.equal(found('lvm', 100, 7), 'warning memory-scarce-for-all');
  });

  it('says how to get a missing template back, and never to refresh the state', async () => {
    const remedy = async () => (await preflight(world, [change(world, 'w1')])).map((one) => one.next?.text).join();
    const { vms } = world.proxmox;
    const template = vms.get(9000)!;
    vms.delete(9000);
    assert.match(await remedy(), /^To recreate .*: npx prox-ops roll$/);
    vms.set(9000, { ...template, host: 'pve2' });
    assert.match(await remedy(), /^Migrate .* pve1/);
    vms.set(9000, { ...template, name: 'nas' });
    assert.match(await remedy(), /^Set proxmox\.templateIds/);
  });

  it('blocks a replacement whose VM id Proxmox would refuse, but no upgrade in place', async () => {
    const found = async (unique: boolean, upper: number, more = {}) => {
      world.proxmox.datacenter = { ...world.proxmox.datacenter, idRules: { lower: 100, upper, unique } };
      return (await preflight(world, [change(world, 'w1', more)])).flatMap((one) => [
        one.severity,
        one.code,
        one.object,
      ]);
    };
    assert.deepEqual(await found(false, 8012), []);
    assert.deepEqual(await found(false, 8011), ['blocker', 'vm-id-refused', 'VM id 8011']);
    assert.deepEqual(await found(true, 1e6), ['blocker', 'vm-id-refused', 'VM id 8011']);
    assert.deepEqual(await found(true, 1e6, { action: 'upgrade' }), []);
    const disks = [...HARDWARE.disks, { storage: 'ceph', size: 1 }];
    assert.deepEqual(await found(false, 1e6, { hardware: { ...HARDWARE, disks } }), [
      'blocker',
      'vm-id-refused',
      'VM id 1008011',
    ]);
  });

  it('warns of a downgrade that the state does not show', async () => {
    const found = async (from: string) => {
      const release = { talos: 'v1.12.9', kubernetes: 'v1.36.3' };
      return (await preflight(world, [change(world, 'w1', { from, release })])).map((one) => one.found);
    };
    assert.deepEqual(await found('v1.12.9'), ['w1 runs v1.13.0, and will be downgraded to v1.12.9']);
    assert.deepEqual(await found('v1.13.0'), []);
  });

  it('blocks a new VM with a CPU type on which Talos does not boot', async () => {
    assertBlocks(await preflight(world, [change(world, 'w1', { cpuType: 'kvm64' })]), 'cpu-type-unsupported', 'kvm64');
  });
});
