import assert from 'node:assert/strict';
import { newRound } from '../../../operations/src/cluster/check';
import type { StorageSnapshot } from '../../../operations/src/storage/guard';
import { STORAGE_SYSTEMS } from '../../../operations/src/systems/storage';
import { StorageWorld } from '../storage/world';
import { storageOf, viewWith } from '../support/view';

/** The only copy of the claim data/db-0 is on w1. */
interface Sample {
  driver: string;
  /** Adds the system's own objects. */
  install: (world: StorageWorld) => void;
}

const HEALTHY = '2026-11-21T12:00:00Z';

/** By the name of each system. */
const SAMPLES: Record<string, Sample> = {
  LINSTOR: {
    driver: 'linstor.csi.linbit.com',
    install: (world) => world.linstor.replica('pvc-1', 'w1'),
  },
  Longhorn: {
    driver: 'driver.longhorn.io',
    install: ({ kubernetes }) =>
      kubernetes.put('/apis/longhorn.io/v1beta2/namespaces/longhorn-system/replicas/pvc-1-r', {
        metadata: { namespace: 'longhorn-system' },
        spec: { volumeName: 'pvc-1', nodeID: 'w1', healthyAt: HEALTHY, failedAt: '' },
      }),
  },
  'Rook-Ceph': {
    driver: 'rook-ceph.rbd.csi.ceph.com',
    install: (world) => {
      const [path, metadata] = ['/apis/ceph.rook.io/v1/namespaces/default', { namespace: 'default' }];
      const status = { phase: 'Ready', ceph: { health: 'HEALTH_OK' } };
      world.kubernetes.put(`${path}/cephclusters/ceph`, { metadata, spec: {}, status });
      world.kubernetes.put(`${path}/cephblockpools/pool`, { metadata, spec: { replicated: { size: 1 } } });
      world.pod('osd-0', 'w1', { metadata: { labels: { app: 'rook-ceph-osd' } } });
    },
  },
  Mayastor: {
    driver: 'io.openebs.csi-mayastor',
    install: (world) => world.pod('io-engine-x', 'w1', { metadata: { labels: { app: 'io-engine' } } }),
  },
};

describe('every storage system', () => {
  it('has a sample, under a name that no other one has', () => {
    assert.deepEqual(STORAGE_SYSTEMS.map(({ name }) => name).sort(), Object.keys(SAMPLES).sort());
  });

  for (const { name, parts, read, settings, checks = {}, api } of STORAGE_SYSTEMS)
    describe(name, () => {
      let world: StorageWorld;
      beforeEach(() => (world = new StorageWorld()));

      const sample = (): Sample => SAMPLES[name] ?? assert.fail(`SAMPLES lacks ${name}`);
      const storage = (): Promise<StorageSnapshot> => storageOf(world, { by: 'diagnosis' });
      const systemIn = ({ systems }: StorageSnapshot) =>
        systems.find((one) => one.name === name) ?? assert.fail(`${name} was not read`);

      function install(): void {
        const volumeAttributes = { clusterID: 'default', pool: 'pool' };
        world.volume('db-0', { csi: { driver: sample().driver, volumeHandle: 'pvc-1', volumeAttributes } });
        sample().install(world);
      }

      it('is the only one that claims its CSI driver', () => {
        const claiming = STORAGE_SYSTEMS.filter((other) => other.parts.drivers.test(sample().driver));
        assert.deepEqual(
          claiming.map((other) => other.parts),
          [parts],
        );
      });

      it('names the last copy of a volume for its node, and for no other', async () => {
        install();
        const system = systemIn(await storage());
        const [copy, ...more] = system.lastCopies('w1', []);
        assert.deepEqual([copy?.name, more, system.lastCopies('w2', [])], ['data/db-0', [], []]);
        assert.ok(copy?.why && copy.next.text, 'it must say why, and how to save the data');
      });

      it('leaves none of its volumes to the checks of local volumes and unknown drivers', async () => {
        install();
        const judging = (await storage()).systems.filter((one) => one.lastCopies('w1', []).length > 0);
        assert.deepEqual(
          judging.map((one) => one.name),
          [name],
        );
      });

      it('changes nothing while it is read', async () => {
        install();
        await storage();
        await api?.report(viewWith(world));
        assert.deepEqual([world.kubernetes.writes, world.linstor.writes], [[], []]);
      });

      it('fails rather than report no data, if no API answers', async () => {
        install();
        const cluster = await viewWith(world).objects();
        world.kubernetes.list = () => Promise.reject(new Error('connection refused'));
        world.linstor.down = true;
        const reading = async () => read({ view: viewWith(world), apiUse: { by: 'diagnosis' } }, cluster, []);
        // A system may need only the objects that it was given.
        const outcome = await reading().then((system) => system?.lastCopies('w1', []).length, String);
        assert.ok(outcome === 1 || /connection refused/.test(String(outcome)), `found ${outcome}`);
      });

      it('can restore each setting that it asks for', async () => {
        install();
        const system = systemIn(await storage());
        assert.equal(system.settings !== undefined, settings !== undefined);
      });

      it('has no copies, and skips its checks, in a cluster without it', async () => {
        const session = { kubernetes: world.kubernetes };
        const view = viewWith(session);
        const system = await read({ view, apiUse: { by: 'diagnosis' } }, await view.objects(), []);
        assert.deepEqual([...(system?.copies('w1') ?? []), ...(system?.lastCopies('w1', []) ?? [])], []);
        const round = newRound({ ...world.inputs('w1'), session, clock: world.clock } as never);
        for (const check of [checks.always, checks.onlyBeforeDrain, checks.onlyInVerify])
          if (check) assert.equal((await check.run(round)).outcome, 'skipped', check.id);
        const answers = [checks.part?.(round), checks.partBeforeDrain?.(round), api?.report(view)];
        for (const answer of answers) assert.equal(await answer, undefined);
      });
    });
});
