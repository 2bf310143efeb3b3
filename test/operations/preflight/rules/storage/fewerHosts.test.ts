import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { hostConflict } from '../../../../../operations/src/preflight/batches/batchStorage';
import { failoverFindings } from '../../../../../operations/src/preflight/rules/proxmox/failover';
import { fewerHostsFindings } from '../../../../../operations/src/preflight/rules/storage/fewerHosts';
import { hostLossFindings } from '../../../../../operations/src/preflight/rules/storage/hostLoss';
import { systemsOf } from '../../../../../operations/src/preflight/rules/storage/nodeStorage';
import type { NodeChange } from '../../../../../operations/src/preflight/request';
import type { VolumeCopies } from '../../../../../operations/src/storage/backend';
import type { NodeHost } from '../../../../../operations/src/storage/hosts';
import { admitting, claiming, LivedIn } from '../../../storage/livedIn';
import { deploy } from '../../../support/controllers';
import { change, cluster, codes, moveToSecondHost, preflight, snapshotOf } from '../../../support/preflight';
import type { World } from '../../../support/world';

const ZONE = 'topology.kubernetes.io/zone';
const HOSTS = { c1: 'a', c2: 'b', c3: 'c', w1: 'a', w2: 'b', w3: 'a', w4: 'b' };

const hosts = (moved: Record<string, string | NodeHost> = {}) =>
  new Map(
    Object.entries({ ...HOSTS, ...moved }).map(([node, host]) => [node, typeof host === 'string' ? { host } : host]),
  );

describe('copies, counted by host', () => {
  let world: World;
  let volume: VolumeCopies | undefined;

  beforeEach(() => {
    world = cluster();
    world.addWorker('w4');
    volume = undefined;
  });

  /** A volume of a system that does not evacuate. */
  function replicated(nodes: string[], more: Partial<VolumeCopies> = {}): void {
    const copies = nodes.map((node) => ({ node, place: { path: '/var/lib/data' } }));
    volume = { name: 'default/photos', uid: 'pvc-1', object: 'volume pvc-1', usedBy: [], copies, ...more };
  }

  async function snapshot() {
    const read = await snapshotOf(world);
    // As in the real systems, each call makes new objects.
    const volumes = () => structuredClone(volume ? [volume] : []);
    systemsOf(read).push({ name: 'Other', copies: () => [], lastCopies: () => [], volumes });
    return read;
  }

  const worse = async (changes: NodeChange[], after = hosts(), before = hosts()) =>
    fewerHostsFindings(changes, await snapshot(), { before, after }).map(({ message }) => message);
  const lostWith = async (host: string, at = hosts()) => codes(hostLossFindings(host, await snapshot(), at));
  const inLinstor = (...nodes: string[]) => nodes.forEach((node) => world.linstor.replica('pvc-1', node, 10));

  it('are lost with the host that has all of them, unless one is on a shared storage', async () => {
    replicated(['w1', 'w3']);
    assert.deepEqual([await lostWith('a'), await lostWith('b')], [['copies-share-host'], []]);
    assert.deepEqual(await lostWith('a', hosts({ w3: { host: 'a', sharedDisks: ['system'] } })), []);
    assert.deepEqual(await lostWith('a', hosts({ w3: { host: 'a', sharedDisks: ['data'] } })), ['copies-share-host']);
  });

  it('of a Ceph pool are lost with a host that has as many of its nodes as the pool has copies', async () => {
    replicated(['w1', 'w2', 'w3'], { copiesPerPiece: 2 });
    assert.deepEqual([await lostWith('a'), await lostWith('b')], [['copies-share-host'], []]);
    replicated(['w1', 'w2', 'w3'], { copiesPerPiece: 3 });
    assert.deepEqual(await lostWith('a'), []);
    assert.match((await worse([change(world, 'w2')], hosts({ w2: 'a' }))).join(), /would lose data if a died/);
  });

  it('may be rebuilt next to each other by a system that does not know the zones', async () => {
    replicated(['w1', 'w2'], { rebuiltOn: ['w1', 'w2', 'w3', 'w4'] });
    assert.match((await worse([change(world, 'w1')])).join(), /could lose data if b died, because Other may put/);
    assert.deepEqual(await worse([change(world, 'w1', { action: 'upgrade' })]), []);
    for (const [node, zone] of Object.entries(HOSTS))
      world.kubernetes.at(`/api/v1/nodes/${node}`).metadata.labels = { [ZONE]: zone };
    assert.deepEqual(await worse([change(world, 'w1')]), []);
  });

  it('are certain to share a host if one moves there on its data disk, and none is rebuilt', async () => {
    const copies = ['w1', 'w2'].map((node) => ({ node, place: 'device' as const }));
    replicated([], { copies, rebuiltOn: ['w1', 'w2', 'w3', 'w4'] });
    const returning = change(world, 'w1', { dataDisk: { custody: 'held', change: 'return' } });
    const [message = ''] = await worse([returning], hosts({ w1: 'b' }));
    assert.match(message, /would lose data if b died, because no other host will have a copy/);
  });

  it('stay apart in an evacuation, unless the node on the other host is full', async () => {
    inLinstor('w1', 'w2');
    assert.deepEqual(await worse([change(world, 'w1')]), []);
    world.linstor.setFree('w3', 1024);
    assert.match((await worse([change(world, 'w1')])).join(), /^After this run, pvc-1 would lose data if b died/);
  });

  it('are named if three of them end on two hosts', async () => {
    world.linstor.placeCount = 3;
    inLinstor('w1', 'w2', 'w3');
    const at = hosts({ w3: 'c' });
    assert.match((await worse([change(world, 'w3')], at, at)).join(), /if a and b died, because .* fewer hosts/);
  });

  it('keep a node out of a batch if the other one needs it as its target', async () => {
    inLinstor('w1', 'w2');
    moveToSecondHost(world, ['w2', 'w4']);
    const vmIds = Object.fromEntries([...world.proxmox.vms.values()].map(({ name, vmId }) => [name, vmId]));
    const conflict = async (...nodes: string[]) => {
      const changes = nodes.map((node) => change(world, node));
      return hostConflict(changes, await snapshot(), { changes, vmIds, prepare: [], settings: DEFAULT_SETTINGS });
    };
    assert.equal(await conflict('w1', 'w3'), 'pvc-1 needs w3 to keep its replicas on different hosts');
    assert.equal(await conflict('w1', 'w4'), undefined);
  });

  it('of etcd are named if its members were on two hosts, and end on one', async () => {
    const [two, one] = [hosts({ c3: 'a' }), hosts({ c2: 'a', c3: 'a' })];
    assert.match((await worse([change(world, 'c2')], one, two)).join(), /all data of etcd would be lost if a died/);
    assert.deepEqual(await worse([change(world, 'c2')], two, two), []);
  });
});

describe('a node that moves to another zone', () => {
  it('is blocked if a volume of its workload stays in the old one', async () => {
    const lived = new LivedIn();
    const { world } = lived;
    world.kubernetes.at('/api/v1/nodes/w1').metadata.labels[ZONE] = 'pve1';
    const affinity = JSON.parse(JSON.stringify(admitting('pve1')).replace('kubernetes.io/hostname', ZONE));
    lived.volume('photos', { csi: { driver: 'csi.proxmox.sinextra.dev', volumeHandle: 'a' }, ...affinity });
    deploy(world, 'Deployment', 'immich', ['w1'], claiming('photos'));
    const blockers = async (zone: string) => codes(await preflight(world, [change(world, 'w1', { zone })]), 'blocker');
    assert.deepEqual([await blockers('pve1'), await blockers('pve2')], [[], ['workload-cannot-return']]);
  });
});

describe('a failover by HA', () => {
  const zfs = { name: 'zfs', host: 'a', kind: 'zfspool', shared: false, available: true, content: [] };
  const mappings = new Map(Object.entries({ one: ['a'], both: ['a', 'b'] }));
  const site = { quorate: true, hosts: [], guests: [], storages: [zfs], mappings };
  const missing = (config: Record<string, string>, ha = {}) => {
    const memberships = { ha, replication: [{ id: '100-0', target: 'b' }] };
    const [found] = failoverFindings({ node: 'w1', vmId: 100, host: 'a', config, memberships, rules: [] }, site);
    return found?.message?.replace(/.* has /, '');
  };

  it('finds the disks that replication copies, but no disk that another VM owns', () => {
    assert.equal(missing({ scsi0: 'zfs:vm-100-disk-0', ide2: 'zfs:vm-100-cloudinit,media=cdrom' }), undefined);
    assert.equal(missing({ scsi0: 'zfs:vm-100-disk-0,replicate=0' }), 'its disk scsi0 on zfs.');
    assert.equal(missing({ scsi1: 'zfs:vm-1000100-disk-0' }), 'its disk scsi1 on zfs.');
    assert.equal(missing({ scsi1: '/dev/disk/by-id/ata-1' }), 'its disk scsi1.');
  });

  it('finds only the devices that are mapped on another host', () => {
    assert.equal(missing({ hostpci0: 'mapping=both', usb0: 'spice' }), undefined);
    assert.equal(
      missing({ hostpci0: 'mapping=one', hostpci1: '0000:01:00' }),
      'its device one and its device hostpci1.',
    );
  });

  it('does not happen to a resource that HA ignores', () => {
    assert.equal(missing({ hostpci0: 'mapping=one' }, { state: 'ignored' }), undefined);
  });
});
