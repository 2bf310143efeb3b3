import assert from 'node:assert/strict';
import { onlyOn, StorageWorld } from '../../storage/world';

const ROOK = '/apis/ceph.rook.io/v1/namespaces/rook-ceph';

describe('storage guard: Rook-Ceph', () => {
  let world: StorageWorld;

  beforeEach(() => {
    world = new StorageWorld();
    for (const node of ['w1', 'w2', 'w3']) {
      daemon('osd', node);
      daemon('mon', node);
    }
    ceph('HEALTH_OK');
    pool({ replicated: { size: 3 }, failureDomain: 'host' });
  });

  const daemon = (kind: string, node: string, ready = true): void =>
    world.kubernetes.put(`/api/v1/namespaces/rook-ceph/pods/rook-ceph-${kind}-${node}`, {
      metadata: { namespace: 'rook-ceph', labels: { app: `rook-ceph-${kind}` } },
      // The daemon of a drained node is Pending.
      spec: { nodeSelector: { 'kubernetes.io/hostname': node }, ...(ready && { nodeName: node }) },
      status: {
        phase: ready ? 'Running' : 'Pending',
        conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
      },
    });
  const ceph = (health: string, codes: string[] = [], spec: object = {}): void => {
    const details = Object.fromEntries(codes.map((code) => [code, { severity: health, message: 'as Ceph says' }]));
    world.kubernetes.put(`${ROOK}/cephclusters/rook-ceph`, {
      metadata: { namespace: 'rook-ceph' },
      spec,
      status: { phase: 'Ready', ceph: { health, details } },
    });
  };
  const pool = (spec: object): void =>
    world.kubernetes.put(`${ROOK}/cephblockpools/replicapool`, { metadata: { namespace: 'rook-ceph' }, spec });
  const volumeOfPool = (): void =>
    world.volume('db-0', {
      csi: {
        driver: 'rook-ceph.rbd.csi.ceph.com',
        volumeHandle: 'x',
        volumeAttributes: { clusterID: 'rook-ceph', pool: 'replicapool' },
      },
    });

  for (const spec of [{ sharedPools: { dataPoolName: 'replicapool' } }, { zone: { name: 'a' }, dataPool: {} }])
    it(`does not take an object store with ${Object.keys(spec)[0]} for a pool with one copy`, async () => {
      world.kubernetes.put(`${ROOK}/cephobjectstores/store`, { metadata: { namespace: 'rook-ceph' }, spec });
      assert.deepEqual(await world.lost('w1'), []);
    });

  it('accepts the loss of an OSD if other hosts have all of its data', async () => {
    volumeOfPool();
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('accepts a drained node, although its OSDs are down', async () => {
    daemon('osd', 'w1', false);
    daemon('mon', 'w1', false);
    ceph('HEALTH_WARN', ['OSD_DOWN', 'OSD_HOST_DOWN', 'PG_DEGRADED', 'MON_DOWN']);
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('refuses while Ceph still copies data to other nodes', async () => {
    ceph('HEALTH_WARN', ['PG_DEGRADED']);
    const [copy] = await world.lastCopies('w1');
    assert.equal(copy?.name, 'rook-ceph/rook-ceph');
    assert.match(copy.why, /copies on other nodes may be incomplete: PG_DEGRADED/);
  });

  it('refuses while its status is older than an OSD on another node', async () => {
    const pod = world.kubernetes.at('/api/v1/namespaces/rook-ceph/pods/rook-ceph-osd-w2');
    Object.assign(pod.status.conditions[0], { lastTransitionTime: '2026-11-21T12:00:00Z' });
    const cluster = world.kubernetes.at(`${ROOK}/cephclusters/rook-ceph`);
    cluster.status.ceph.lastChecked = '2026-11-21T11:59:00Z';
    assert.match((await world.lastCopies('w1'))[0]?.why ?? '', /no status since rook-ceph\/rook-ceph-osd-w2 started/);
    cluster.status.ceph.lastChecked = '2026-11-21T12:01:00Z';
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('refuses while an OSD on another node is down', async () => {
    daemon('osd', 'w1', false);
    daemon('osd', 'w2', false);
    ceph('HEALTH_WARN', ['PG_DEGRADED']);
    assert.match((await world.lastCopies('w1'))[0]?.why ?? '', /rook-ceph-osd-w2 not Ready/);
  });

  it('ignores warnings that are not about copies', async () => {
    ceph('HEALTH_WARN', ['RECENT_CRASH', 'PG_NOT_DEEP_SCRUBBED', 'OBJECT_MISPLACED']);
    assert.deepEqual(await world.lost('w1'), []);
  });

  const unsafe: [title: string, spec: object][] = [
    ['has one copy', { replicated: { size: 1 } }],
    ['may have all copies on one host', { replicated: { size: 3 }, failureDomain: 'osd' }],
  ];
  for (const [title, spec] of unsafe)
    it(`names the claims of a pool that ${title}`, async () => {
      pool(spec);
      assert.deepEqual(await world.lost('w1'), ['rook-ceph/replicapool']);
      volumeOfPool();
      assert.deepEqual(await world.lost('w1'), ['data/db-0']);
      assert.deepEqual(await world.lost('c1'), []);
    });

  it('checks every pool of a CephFilesystem', async () => {
    const spec = { metadataPool: { replicated: { size: 3 } }, dataPools: [{ replicated: { size: 1 } }] };
    world.kubernetes.put(`${ROOK}/cephfilesystems/shared`, { metadata: { namespace: 'rook-ceph' }, spec });
    assert.deepEqual(await world.lost('w1'), ['rook-ceph/shared']);
  });

  it('refuses the node with the only monitor that works', async () => {
    daemon('mon', 'w2', false);
    daemon('mon', 'w3', false);
    assert.match((await world.lastCopies('w1'))[0]?.why ?? '', /its only working monitor is on w1/);
  });

  it('does not report the local disk under an OSD as a lost volume', async () => {
    const labels = { 'ceph.rook.io/DeviceSet': 'set1' };
    world.volume('set1-data-0', { local: { path: '/dev/sdb' }, ...onlyOn('w1') }, { claim: { labels } });
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('ignores a Ceph that runs outside the cluster', async () => {
    ceph('HEALTH_WARN', ['PG_DEGRADED'], { external: { enable: true } });
    assert.deepEqual(await world.lost('w1'), []);
  });
});
