import assert from 'node:assert/strict';
import { StorageWorld } from '../../storage/world';

const NOW = '2026-11-21T12:00:00Z';

describe('storage guard: Longhorn', () => {
  let world: StorageWorld;

  beforeEach(() => {
    world = new StorageWorld();
    world.volume('db-0', { csi: { driver: 'driver.longhorn.io', volumeHandle: 'pvc-1' } });
  });

  const replica = (node: string, spec: object = { healthyAt: NOW, lastHealthyAt: NOW }): void =>
    world.kubernetes.put(`/apis/longhorn.io/v1beta2/namespaces/longhorn-system/replicas/pvc-1-r-${node}`, {
      metadata: { namespace: 'longhorn-system' },
      spec: { volumeName: 'pvc-1', nodeID: node, healthyAt: '', failedAt: '', ...spec },
    });

  it('accepts a node if another one has a healthy replica', async () => {
    replica('w1');
    replica('w2');
    assert.deepEqual([await world.lost('w1'), await world.lost('w2')], [[], []]);
  });

  it('finds the last healthy replica, with the claim behind it', async () => {
    replica('w1');
    const [copy] = await world.lastCopies('w1');
    assert.equal(copy?.name, 'data/db-0');
    assert.match(copy.why, /its last good one is on w1/);
    assert.deepEqual(await world.lost('w2'), []);
  });

  const useless: [title: string, prepare: () => void][] = [
    ['has failed', () => replica('w2', { healthyAt: NOW, failedAt: NOW })],
    ['is being rebuilt', () => replica('w2', { healthyAt: '', lastHealthyAt: '' })],
    ['is on a node that is not Ready', () => (replica('w2'), world.ready('w2', false))],
  ];
  for (const [title, prepare] of useless)
    it(`does not count another replica that ${title}`, async () => {
      replica('w1');
      prepare();
      assert.deepEqual(await world.lost('w1'), ['data/db-0']);
    });

  it('does not count a replica of an unused volume whose node returned with an empty disk', async () => {
    const disk = (status: string): void => {
      const diskStatus = { default: { diskUUID: 'd2', conditions: [{ type: 'Ready', status }] } };
      const path = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system/nodes/w2';
      world.kubernetes.put(path, { metadata: { namespace: 'longhorn-system' }, status: { diskStatus } });
    };
    replica('w1');
    replica('w2', { healthyAt: NOW, lastHealthyAt: NOW, diskID: 'd2' });
    disk('True');
    assert.deepEqual(await world.lost('w1'), []);
    disk('False');
    assert.deepEqual(await world.lost('w1'), ['data/db-0']);
  });

  it('does not count a replica on a node that leaves at the same time', async () => {
    replica('w1');
    replica('w2');
    assert.deepEqual(await world.lost('w1', ['w2']), ['data/db-0']);
  });

  it('keeps a failed replica when there is no better one: it may be salvaged', async () => {
    replica('w1', { healthyAt: NOW, failedAt: NOW, lastFailedAt: NOW });
    assert.deepEqual(await world.lost('w1'), ['data/db-0']);
  });

  it('ignores replicas that were never written to', async () => {
    replica('w1', {});
    assert.deepEqual(await world.lost('w1'), []);
  });

  it('refuses every node while its API is not served', async () => {
    assert.deepEqual(await world.lost('w3'), ['data/db-0']);
  });
});
