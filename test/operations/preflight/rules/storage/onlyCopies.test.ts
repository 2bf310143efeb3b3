import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { assertBlocks, blockers, change, cluster, preflight, KEEPS_DISK } from '../../../support/preflight';
import type { World } from '../../../support/world';

describe('preflight of a node that has the only copy of data', () => {
  let world: World;

  beforeEach(() => {
    world = cluster();
  });

  describe('with the only replica of a Longhorn volume', () => {
    const LONGHORN = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
    const metadata = { namespace: 'longhorn-system' };
    const separated = ['pod-leaves-volume', 'data/db-0 ', ': data/db ', 'w1'] as const;

    const policy = (value: string): void =>
      world.kubernetes.put(`${LONGHORN}/settings/node-drain-policy`, { metadata, value });
    const pod = (spec: object = {}, node = 'w1'): void => {
      const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'db-0' } }];
      world.pod('db', node, { metadata: { namespace: 'data' }, spec: { volumes, ...spec } });
    };

    beforeEach(() => {
      world.machine('w1').userVolumes = ['longhorn'];
      policy('block-if-contains-last-replica');
      world.kubernetes.put('/api/v1/persistentvolumes/pvc-1', {
        spec: {
          csi: { driver: 'driver.longhorn.io', volumeHandle: 'pvc-1' },
          claimRef: { namespace: 'data', name: 'db-0' },
        },
        status: { phase: 'Bound' },
      });
      world.kubernetes.put('/api/v1/namespaces/data/persistentvolumeclaims/db-0', {
        metadata: { namespace: 'data' },
        spec: { volumeName: 'pvc-1' },
      });
      world.kubernetes.put(`${LONGHORN}/volumes/pvc-1`, {
        metadata,
        status: { state: 'attached', currentNodeID: 'w1' },
      });
      world.kubernetes.put(`${LONGHORN}/replicas/pvc-1-r`, {
        metadata,
        spec: {
          volumeName: 'pvc-1',
          nodeID: 'w1',
          diskPath: '/var/mnt/longhorn',
          healthyAt: 'yesterday',
          failedAt: '',
        },
      });
    });

    it('blocks a pod that would run on another node: Longhorn does not allow the drain while it uses the replica', async () => {
      pod();
      const kept = change(world, 'w1', KEEPS_DISK);
      const found = await preflight(world, [kept]);
      assertBlocks(found, ...separated);
      assert.equal(found.length, 1);
      const inPlace = change(world, 'w1', { action: 'upgrade' });
      assertBlocks(await preflight(world, [inPlace]), ...separated);
      const settings = { ...DEFAULT_SETTINGS, expendableVolumes: ['data/db-0@*'] };
      assertBlocks(await preflight(world, [change(world, 'w1')], { settings }), ...separated);
    });

    it('blocks a pod that already uses it from another node, also if its loss is accepted', async () => {
      pod({}, 'w2');
      const inPlace = change(world, 'w1', { action: 'upgrade' });
      assertBlocks(await preflight(world, [inPlace]), ...separated);
      const settings = { ...DEFAULT_SETTINGS, expendableVolumes: ['data/db-0@*'] };
      assertBlocks(await preflight(world, [change(world, 'w1')], { settings }), ...separated);
    });

    it('blocks until a volume that is given up is deleted, unless its node leaves for good', async () => {
      const [refused] = await preflight(world, [change(world, 'w1')]);
      assert.match(refused?.next?.text ?? '', /delete its claim and its volume\.$/);
      const settings = { ...DEFAULT_SETTINGS, expendableVolumes: ['data/db-0@*'] };
      const blocked = async (how = {}) => blockers(await preflight(world, [change(world, 'w1', how)], { settings }));
      assert.match((await blocked()).join(), /lost-volume-in-the-way/);
      assert.deepEqual(await blocked({ action: 'remove' }), []);
      world.machine('w1').reachable = false;
      assert.deepEqual(await blocked(KEEPS_DISK), []);
      for (const path of [
        `${LONGHORN}/volumes/pvc-1`,
        `${LONGHORN}/replicas/pvc-1-r`,
        '/api/v1/persistentvolumes/pvc-1',
      ])
        world.kubernetes.remove(path);
      assert.deepEqual(await blocked(), []);
    });

    it('accepts a pod that waits for its node', async () => {
      pod({ nodeSelector: { 'kubernetes.io/hostname': 'w1' } });
      const found = await preflight(world, [change(world, 'w1', KEEPS_DISK)]);
      assert.deepEqual(blockers(found), []);
      assert.deepEqual(
        found.map(({ code, workload }) => `${code} ${workload}`),
        ['workload-down ReplicaSet data/web'],
      );
    });

    for (const value of ['block-for-eviction-if-contains-last-replica', 'always-allow'])
      it(`accepts an upgrade in place with the drain policy ${value}`, async () => {
        pod();
        policy(value);
        assert.deepEqual(blockers(await preflight(world, [change(world, 'w1', { action: 'upgrade' })])), []);
      });
  });

  it('blocks a pod that would run on another node without its directory on the data disk', async () => {
    world.machine('w1').userVolumes = ['media'];
    const volumes = [{ name: 'media', hostPath: { path: '/var/mnt/media/' } }];
    world.pod('plex', 'w1', { spec: { volumes } });
    const kept = change(world, 'w1', KEEPS_DISK);
    assertBlocks(await preflight(world, [kept]), 'pod-leaves-volume', 'default:/var/mnt/media ', 'default/plex', 'w1');
    const settings = { ...DEFAULT_SETTINGS, expendableVolumes: ['default:/var/mnt/media@*'] };
    assert.deepEqual(blockers(await preflight(world, [kept], { settings })), []);
  });
});
