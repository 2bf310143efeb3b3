import assert from 'node:assert/strict';
import { onlyOn, StorageWorld } from '../world';

describe('storage guard: PersistentVolumes on the disk of one node', () => {
  let world: StorageWorld;

  beforeEach(() => {
    world = new StorageWorld();
  });

  const kinds: [name: string, spec: object][] = [
    ['local-path', { hostPath: { path: '/opt/local-path-provisioner/pvc-1' }, ...onlyOn('w1') }],
    ['a local volume', { local: { path: '/var/mnt/data' }, ...onlyOn('w1') }],
    ['TopoLVM', { csi: { driver: 'topolvm.io', volumeHandle: 'x' }, ...onlyOn('w1', 'topology.topolvm.io/node') }],
    [
      'OpenEBS LVM',
      { csi: { driver: 'local.csi.openebs.io', volumeHandle: 'x' }, ...onlyOn('w1', 'openebs.io/nodename') },
    ],
    ['an unknown CSI driver', { csi: { driver: 'disk.example.com', volumeHandle: 'x' }, ...onlyOn('w1') }],
  ];
  for (const [name, spec] of kinds) {
    it(`finds the volume of ${name} on its node, and not on others`, async () => {
      world.label('w1', { 'topology.topolvm.io/node': 'w1', 'openebs.io/nodename': 'w1' });
      world.volume('db-0', spec);
      assert.deepEqual(await world.lost('w1'), ['data/db-0']);
      assert.deepEqual(await world.lost('w2'), []);
    });
  }

  it('names the volume, its claim, its workload and why it would be lost', async () => {
    world.volume('db-0', { hostPath: { path: '/var/local/pvc-1' }, ...onlyOn('w1') });
    world.kubernetes.put('/api/v1/namespaces/data/pods/db-0', {
      metadata: { namespace: 'data', ownerReferences: [{ kind: 'StatefulSet', name: 'db', controller: true }] },
      spec: { nodeName: 'w1', volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'db-0' } }] },
    });
    const [copy] = await world.lastCopies('w1');
    assert.deepEqual(copy, {
      name: 'data/db-0',
      uid: undefined,
      machine: 'machine-4',
      object: 'PersistentVolume pv-db-0',
      usedBy: ['StatefulSet data/db'],
      why: 'its only copy is on the disk of w1, in /var/local/pvc-1',
      next: { text: 'Back it up, or move it to storage that other nodes have a copy of.' },
      place: { path: '/var/local/pvc-1' },
    });
  });

  it('leaves out volumes that other nodes can use, too', async () => {
    world.volume('nfs', { csi: { driver: 'nfs.csi.k8s.io', volumeHandle: 'x' } });
    world.label('w1', { 'topology.kubernetes.io/zone': 'pve1' });
    world.label('w2', { 'topology.kubernetes.io/zone': 'pve1' });
    world.volume('zone', {
      csi: { driver: 'disk.example.com', volumeHandle: 'x' },
      ...onlyOn('pve1', 'topology.kubernetes.io/zone'),
    });
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('leaves out a Proxmox CSI volume: the affinity names its Proxmox host, and its disk outlives the VM', async () => {
    world.label('w1', { 'topology.kubernetes.io/zone': 'pve1' });
    const csi = { driver: 'csi.proxmox.sinextra.dev', volumeHandle: 'cluster/pve1/local-lvm/vm-9999-pvc-1' };
    world.volume('db-0', { csi, ...onlyOn('pve1', 'topology.kubernetes.io/zone') });
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('leaves out volumes without data: never bound, being deleted, or of one pod only', async () => {
    const spec = { local: { path: '/var/mnt/data' }, ...onlyOn('w1') };
    world.volume('free', spec, { phase: 'Available' });
    world.volume('deleted', { ...spec, persistentVolumeReclaimPolicy: 'Delete' }, { phase: 'Released' });
    world.volume('scratch', spec, { claim: { ownerReferences: [{ kind: 'Pod', name: 'build' }] } });
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('finds a volume that was kept after its claim was deleted', async () => {
    world.volume('photos', { local: { path: '/var/mnt/photos' }, ...onlyOn('w1') }, { phase: 'Released' });
    assert.deepEqual(await world.lost('w1'), ['data/photos']);
  });

  it('finds a volume that was kept, and made available again for another claim', async () => {
    world.volume('photos', { local: { path: '/var/mnt/photos' }, ...onlyOn('w1') }, { phase: 'Available' });
    const path = '/api/v1/persistentvolumes/pv-photos';
    const { spec, ...volume } = world.kubernetes.at(path);
    const metadata = { annotations: { 'pv.kubernetes.io/bound-by-controller': 'yes' } };
    world.kubernetes.put(path, { ...volume, metadata, spec: { ...spec, claimRef: undefined } });
    assert.deepEqual(await world.lost('w1'), ['persistentVolume:pv-photos']);
  });

  it('finds the volume of a node whose Node object was deleted', async () => {
    world.volume('db-0', { local: { path: '/var/mnt/data' }, ...onlyOn('w1') });
    world.kubernetes.remove('/api/v1/nodes/w1');
    assert.deepEqual(await world.lost('w1'), ['data/db-0']);
    assert.deepEqual(await world.lost('w2'), []);
  });

  it('finds a hostPath volume without a node affinity where its pod runs, and on every node when no pod does', async () => {
    world.volume('db-0', { hostPath: { path: '/var/mnt/data' } });
    assert.deepEqual([await world.lost('w1'), await world.lost('w2')], [['data/db-0'], ['data/db-0']]);
    world.kubernetes.put('/api/v1/namespaces/data/pods/db-0', {
      metadata: { namespace: 'data' },
      spec: { nodeName: 'w2', volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'db-0' } }] },
    });
    assert.deepEqual([await world.lost('w1'), await world.lost('w2')], [[], ['data/db-0']]);
  });
});
