import assert from 'node:assert/strict';
import { boundName } from '../../../operations/src/runtime/findings/lossNames';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';
import { NodeSteps } from './nodeSteps';

describe('a node with LINSTOR data', () => {
  let world: World;
  let w1: NodeSteps;

  beforeEach(async () => {
    world = new World();
    w1 = new NodeSteps(world);
    await world.opened('w1', w1.run);
    world.node('w1').spec = { unschedulable: true };
    world.linstor.replica('pvc-1', 'w1', 10);
    world.linstor.replica('pvc-1', 'w2', 10);
  });

  const evacuate = (): Promise<void> => w1.leave('evacuation');
  const asked = (): string[] => world.linstor.writes;

  describe('the last copy of a volume', () => {
    /** The only copy of a volume, in an unguarded pool. */
    const lastCopy = (more = {}): void => world.linstor.replica('photos', 'w1', 5, { pool: 'second', ...more });

    it('is moved from any pool before its node is deleted', async () => {
      lastCopy();
      await evacuate();
      assert.deepEqual(world.linstor.on('w1'), []);
      assert.equal(world.linstor.holders('photos').length, 1);
    });

    it('prevents the replacement if LINSTOR cannot move it', async () => {
      lastCopy({ drbd: false });
      await w1.refuses('evacuation', 'linstor-no-target', /photos .*not replicated by DRBD/, /not changed/);
      assert.deepEqual(asked(), []);
    });

    it('is not deleted with the VM, because the last step checks all pools', async () => {
      await evacuate();
      lastCopy();
      await expectStepError(w1.leave('gate'), /still has a replica of photos/);
    });
  });

  describe('a snapshot that only this node has', () => {
    const snapshot = (...nodes: string[]): void =>
      void (world.linstor.stored.list = [
        { name: 'daily', resource_name: 'pvc-1', snapshots: nodes.map((node_name) => ({ node_name })) },
      ]);

    const holders = () => world.linstor.stored.list[0]?.snapshots?.map(({ node_name }) => node_name);

    const accept = (...names: string[]): void =>
      void world.set({ expendableVolumes: names.map((name) => boundName(`snapshot:pvc-1/${name}`, undefined)) });

    beforeEach(() => accept('daily'));

    it('is copied before the replicas move, and the evacuation leaves it alone', async () => {
      snapshot('w1');
      await evacuate();
      assert.deepEqual(asked(), ['copy daily to w2', 'evacuate w1', 'delete daily on w1']);
      assert.deepEqual([holders(), world.linstor.stored.list[0]?.flags], [['w2'], undefined]);
    });

    it('is not copied once another node has it', async () => {
      snapshot('w1', 'w2');
      await evacuate();
      assert.deepEqual(asked(), ['evacuate w1', 'delete daily on w1']);
      assert.deepEqual([holders(), world.linstor.stored.list[0]?.flags], [['w2'], undefined]);
    });

    it('is not copied without consent, which no pattern gives', async () => {
      snapshot('w1');
      world.set({ expendableVolumes: ['*/*', 'storageClass:*'] });
      await w1.refuses('evacuation', 'linstor-snapshot-at-risk', /pvc-1\/daily/);
      assert.deepEqual(asked(), []);
    });

    it('is not copied with the consent for an earlier snapshot of its name, or with one without an id', async () => {
      snapshot('w1');
      world.linstor.stored.list[0]!.uuid = 'taken again';
      await w1.refuses('evacuation', 'linstor-snapshot-at-risk', /pvc-1\/daily/);
      world.set({ expendableVolumes: ['snapshot:pvc-1/daily'] });
      await w1.refuses('evacuation', 'linstor-snapshot-at-risk', /pvc-1\/daily/);
      assert.deepEqual(asked(), []);
    });

    it('is not copied by the evacuation if it is taken after the step has begun', async () => {
      world.linstor.replica('pvc-2', 'w1', 1, { inUse: true });
      world.clock.after(5_000, () => {
        snapshot('w1', 'w2');
        world.linstor.simulated.use('pvc-2', 'w1', false);
      });
      await evacuate();
      assert.deepEqual([holders(), world.linstor.stored.list[0]?.flags], [['w2'], undefined]);
    });

    for (const isKilled of [false, true])
      it(`is the only one that is lost until the owner agrees again${isKilled ? ', also after a kill' : ''}`, async () => {
        snapshot('w1');
        world.linstor.stored.list.push({ name: 'weekly', resource_name: 'pvc-1', snapshots: [{ node_name: 'w1' }] });
        accept('daily', 'weekly');
        world.linstor.stored.shipping.status = 'Lost';
        if (isKilled) {
          leave('evacuation', world.inputs('w1'), w1.run.ctx, w1.run.deps).catch(() => undefined);
          await world.clock.pass(10_000);
          w1.nextRun();
        }
        await expectStepError(evacuate(), /pvc-1\/daily/);
        await w1.refuses('evacuation', 'linstor-snapshot-gone', /pvc-1\/daily/);
        assert.deepEqual(asked(), ['copy daily to w2']);
        world.linstor.stored.shipping.status = 'Success';
        accept('weekly');
        await evacuate();
        assert.deepEqual(holders(), ['w2']);
      });

    it('is not copied twice after a killed run', async () => {
      snapshot('w1');
      leave('evacuation', world.inputs('w1'), w1.run.ctx, w1.run.deps).catch(() => undefined);
      await world.clock.pass(10_000);
      w1.nextRun();
      await evacuate();
      assert.deepEqual(holders(), ['w2']);
    });

    it('stays on the node if its copy fails, although LINSTOR lists that copy', async () => {
      snapshot('w1');
      world.linstor.stored.shipping.status = 'Failed';
      await expectStepError(evacuate(), /pvc-1\/daily/);
      await expectStepError(evacuate(), /pvc-1\/daily/);
      assert.deepEqual(world.linstor.writes, ['copy daily to w2']);
    });

    it('prevents the replacement if LINSTOR does not copy snapshots', async () => {
      snapshot('w1');
      world.linstor.rest = '1.26.0';
      await w1.refuses('evacuation', 'linstor-only-snapshot', /pvc-1\/daily .*1\.33/, /not changed/);
      snapshot('w1', 'w2');
      await evacuate();
      assert.deepEqual(holders(), ['w2'], 'the next evacuation must not count the copy on the deleted disk');
    });

    it('is not deleted with the VM, also if the evacuation of an earlier release has left a damaged copy', async () => {
      snapshot('w1');
      for (const node of ['w1', 'w2']) world.linstor.forget('pvc-1', node);
      await expectStepError(w1.leave('gate'), /replica of snapshot pvc-1\/daily/);
      snapshot('w1', 'w3');
      world.linstor.stored.list[0]!.flags = ['DELETE', 'FAILED_DEPLOYMENT'];
      await expectStepError(w1.leave('gate'), /replica of snapshot pvc-1\/daily/);
    });
  });

  describe("a stack file or controller that does not match the cluster's data", () => {
    const volume = (handle: string): void =>
      world.kubernetes.put(`/api/v1/persistentvolumes/${handle}`, {
        spec: { csi: { driver: 'linstor.csi.linbit.com', volumeHandle: handle } },
      });
    /** Checks all of these steps, because a run may begin with any of them. */
    const refused = async (code: string, facts: RegExp): Promise<void> => {
      for (const step of ['turn', 'evacuation', 'gate'] as const) await w1.refuses(step, code, facts);
      assert.deepEqual(asked(), []);
    };

    it('causes an error for an unknown storage pool, and lists the existing ones', async () => {
      world.set({ linstorStoragePool: 'lvm-thik' });
      await refused('linstor-mismatch', /lvm-thik \(linstor.storagePool\); found: lvm-thick/);
    });

    it('causes an error if the controller does not know a PersistentVolume', async () => {
      volume('pvc-9');
      await refused('linstor-mismatch', /PersistentVolume pvc-9/);
    });

    it('causes an error if LINSTOR does not know a running satellite', async () => {
      world.linstor.unregister('w1');
      await refused('linstor-mismatch', /satellite w1/);
    });

    it('causes an error if the cluster has LINSTOR volumes, but no linstor section', async () => {
      world.withoutLinstor = true;
      w1 = new NodeSteps(world);
      volume('pvc-1');
      await refused('linstor-not-configured', /1 PersistentVolume.*prox-ops:linstor/s);
      world.kubernetes.remove('/api/v1/persistentvolumes/pvc-1');
      world.kubernetes.put('/apis/piraeus.io/v1/linstorsatellites/w1', {});
      await refused('linstor-not-configured', /1 LinstorSatellite/);
    });
  });
});
