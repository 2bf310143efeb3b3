import assert from 'node:assert/strict';
import { storageProblemLines } from '../../../../driver/features/rebuild/workloads';
import { storageReport } from '../../../../operations/src/systems/linstor/storageReport';
import { World } from '../../support/world';

describe('the report about replicated volumes', () => {
  let world: World;

  beforeEach(() => void (world = new World()));

  const volume = (name: string, driver = 'linstor.csi.linbit.com'): void =>
    world.kubernetes.put(`/api/v1/persistentvolumes/${name}`, {
      spec: { csi: { driver, volumeHandle: name }, claimRef: { namespace: 'data', name: `claim-of-${name}` } },
    });

  const state = (name: string, node: string, disk: string): void => world.linstor.replica(name, node, 1, { disk });

  it('distinguishes complete, degraded, lost and unknown volumes', async () => {
    for (const name of ['whole', 'one', 'syncs', 'lost', 'gone']) volume(name);
    volume('elsewhere', 'rbd.csi.ceph.com');
    for (const node of ['w1', 'w2']) state('whole', node, 'UpToDate');
    state('one', 'w1', 'UpToDate');
    state('syncs', 'w1', 'UpToDate');
    state('syncs', 'w2', 'SyncTarget(12.00%)');
    for (const node of ['w1', 'w2']) state('lost', node, 'Inconsistent');
    assert.deepEqual(await storageReport(world.kubernetes, world.linstor), {
      adopted: ['whole'],
      degraded: [
        'one (claim data/claim-of-one): 1 of 2 replicas UpToDate',
        'syncs (claim data/claim-of-syncs): 1 of 2 replicas UpToDate, SyncTarget(12.00%)',
      ],
      stranded: [],
      lost: ['lost (claim data/claim-of-lost): no replica has its data, w1 Inconsistent, w2 Inconsistent'],
      unknown: ['gone (claim data/claim-of-gone)'],
      nodes: [],
    });
  });

  it('reports a volume as lost if it is only on new disks, unless the volume itself is new', async () => {
    const made = (name: string, node: string, created: number) =>
      world.linstor.replica(name, node, 1, { create_timestamp: created });
    for (const node of ['w1', 'w2']) {
      made('before', node, 1_000);
      made('after', node, 3_000);
    }
    made('half', 'w1', 1_000);
    made('half', 'w3', 1_000);
    const report = await storageReport(world.kubernetes, world.linstor, {
      nodes: ['w1', 'w2'],
      since: 2_000,
      kept: {},
    });
    assert.deepEqual(report.adopted.sort(), ['after', 'half']);
    assert.deepEqual(report.lost, [
      'before: no replica has its data, w1 UpToDate on a new disk, w2 UpToDate on a new disk',
    ]);
  });

  it('does not report a volume as lost whose data is on a data disk that outlived its VM', async () => {
    for (const node of ['w1', 'w2']) world.linstor.replica('photos', node, 1, { create_timestamp: 1_000 });
    const pools = await world.linstor.pools();
    const reportWith = async (directory?: string) => {
      const inFiles = { provider_kind: 'FILE_THIN', props: { 'StorDriver/StorPoolName': directory ?? '' } };
      world.linstor.pools = () => Promise.resolve(pools.map((pool) => ({ ...pool, ...(directory && inFiles) })));
      const kept = { w1: ['/var/mnt/data'] };
      const newDisks = { nodes: ['w1', 'w2'], since: 2_000, kept };
      const { adopted, lost } = await storageReport(world.kubernetes, world.linstor, newDisks);
      return { adopted, lost };
    };
    const found = { adopted: ['photos'], lost: [] };
    assert.deepEqual(await reportWith(), found);
    assert.deepEqual(await reportWith('/var/mnt/data/linstor'), found);
    // On the system disk.
    assert.equal((await reportWith('/var/lib/linstor-pools')).lost.length, 1);
  });

  it('does not report a healthy volume without DRBD as lost, although it has no disk state', async () => {
    for (const node of ['w1', 'w2']) world.linstor.replica('plain', node, 1, { drbd: false });
    const { adopted, lost } = await storageReport(world.kubernetes, world.linstor);
    assert.deepEqual({ adopted, lost }, { adopted: ['plain'], lost: [] });
    // Its satellite does not answer.
    for (const node of ['w1', 'w2']) world.linstor.find(node).connection_status = 'OFFLINE';
    const silent = await storageReport(world.kubernetes, world.linstor);
    assert.deepEqual(silent.lost, []);
    assert.deepEqual(silent.stranded, ['plain: no replica can be used, w1 unknown, w2 unknown']);
  });

  for (const [old, empty] of [
    ['Outdated', 'Inconsistent'],
    ['Outdated', 'UpToDate'],
    ['Consistent', 'Inconsistent'],
    ['DUnknown', 'Inconsistent'],
  ] as const)
    it(`advises to keep a volume that is ${old} on its old disk and ${empty} on a new one`, async () => {
      for (const [node, disk] of Object.entries({ w1: old, w2: empty }))
        world.linstor.replica('photos', node, 1, { create_timestamp: 1_000, disk });
      const report = await storageReport(world.kubernetes, world.linstor, { nodes: ['w2'], since: 2_000, kept: {} });
      const found = `photos: no replica can be used, w1 ${old}, w2 ${empty} on a new disk`;
      assert.deepEqual([report.lost, report.degraded], [[], [found]]);
      assert.deepEqual(
        storageProblemLines(report).map((line) => line.split(': docs/')[0]),
        [`${found}. Do not delete this volume, because an old disk may still have its data`],
      );
    });

  it('lists satellites with flags', async () => {
    world.linstor.find('w1').flags = ['EVACUATE'];
    const { nodes } = await storageReport(world.kubernetes, world.linstor);
    assert.deepEqual(nodes, ['satellite w1: EVACUATE']);
  });
});
