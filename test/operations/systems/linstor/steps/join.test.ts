import assert from 'node:assert/strict';
import { join, leave } from '../../../../../operations/src/lifecycle/steps';
import { expectStepError } from '../../../support/expectStepError';
import { World } from '../../../support/world';
import { NodeSteps } from '../../../storage/nodeSteps';

/** The requests that make LINSTOR add the missing tie breakers. */
const TIE_BREAKERS = ['modify pvc-1', 'modify pvc-2'];

describe('LINSTOR after a replacement', () => {
  let world: World;
  let w1: NodeSteps;

  beforeEach(async () => {
    world = new World();
    w1 = new NodeSteps(world);
    await world.opened('w1', w1.run);
    world.linstor.replica('pvc-1', 'w1', 10);
    world.linstor.replica('pvc-1', 'w2', 10);
    world.linstor.replica('pvc-2', 'w2', 5);
    world.linstor.replica('pvc-2', 'w3', 5);
  });

  const evacuate = (): Promise<void> => w1.leave('evacuation');
  const rejoin = (node = 'w1'): Promise<unknown> =>
    world.clock.run(join('evacuation', world.inputs(node), w1.run.ctx, w1.run.deps));
  const asked = (): string[] => world.linstor.writes;

  it('restores the node, waits for LINSTOR, and checks the number of replicas', async () => {
    await evacuate();
    assert.deepEqual(await rejoin(), { linstor: 'restored' });
    assert.deepEqual(world.linstor.find('w1').flags, []);
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/evacuation'], undefined);
  });

  it('deletes the empty storage pool of the old disks, and waits until the operator has recreated it', async () => {
    await evacuate();
    world.linstor.blankDisks('w1');
    world.linstor.startOperator();
    const start = world.clock.now();
    await rejoin();
    assert.deepEqual(asked(), ['evacuate w1', 'restore w1', 'delete pool lvm-thick of w1', ...TIE_BREAKERS]);
    assert.ok(world.clock.now() - start >= 60_000);
    assert.ok((await world.linstor.pools()).every(({ total_capacity: total }) => total !== 0));
  });

  it('waits for the storage pool again if the first run was killed after it deleted the empty one', async () => {
    await evacuate();
    world.linstor.blankDisks('w1');
    world.linstor.startOperator();
    join('evacuation', world.inputs('w1'), w1.run.ctx, w1.run.deps).catch(() => undefined);
    await world.clock.pass(20_000);
    w1.nextRun();
    await rejoin();
    assert.ok((await world.linstor.pools()).some((pool) => pool.node_name === 'w1' && pool.provider_kind === 'LVM'));
    assert.equal(asked().filter((write) => write.startsWith('delete pool')).length, 1);
  });

  it('does not delete a pool that no operator would recreate, and reports what to do', async () => {
    await evacuate();
    delete world.linstor.pool('w1').props['Aux/piraeus.io/managed-by'];
    world.linstor.blankDisks('w1');
    await expectStepError(rejoin(), /no capacity for lvm-thick/, /source\.hostDevices/);
    assert.deepEqual(asked(), ['evacuate w1', 'restore w1']);
  });

  it('waits for running synchronisations after an interrupted evacuation', async () => {
    world.set({ linstorEvacuationTimeout: 2 });
    world.linstor.simulated.stuck = true;
    await expectStepError(evacuate(), /linstor\.evacuationTimeout/);
    world.linstor.simulated.stuck = false;
    const start = world.clock.now();
    await rejoin();
    assert.ok(world.clock.now() - start >= 5_000);
    assert.match(world.log, /pvc-1 on w3: SyncTarget/);
  });

  it('waits for the satellite', async () => {
    await evacuate();
    world.linstor.find('w1').connection_status = 'OFFLINE';
    world.clock.after(30_000, () => void (world.linstor.find('w1').connection_status = 'ONLINE'));
    await rejoin();
    assert.match(world.log, /its satellite is OFFLINE/);
  });

  it('fails after linstorSettleTimeout if the satellite never returns', async () => {
    await evacuate();
    world.linstor.find('w1').connection_status = 'OFFLINE';
    await expectStepError(rejoin(), /1800 s \(linstor\.settleTimeout\).*OFFLINE/, /prox-ops roll$/);
  });

  it('fails if restoring the node has no effect', async () => {
    await evacuate();
    world.linstor.restores = false;
    await expectStepError(rejoin(), /flags EVACUATE/, /linstor node restore w1/);
  });

  it('fails and reports the replicas if the synchronisation never ends', async () => {
    await evacuate();
    world.linstor.report('pvc-1', 'w2', { disk: 'SyncTarget(5.00%)' });
    await expectStepError(rejoin(), /1800 s \(linstor\.settleTimeout\).*pvc-1 on w2: SyncTarget/);
  });

  it('fails within minutes if there are faults, but no synchronisation', async () => {
    await evacuate();
    world.linstor.replica('bad', 'w2', 1, { flags: ['INACTIVE'] });
    const start = world.clock.now();
    await expectStepError(rejoin(), /bad on w2: INACTIVE/);
    assert.ok(world.clock.now() - start < 120_000);
  });

  function loseReplica(): void {
    world.linstor.forget('pvc-1', 'w3');
  }

  it('replaces a replica that was lost during the evacuation', async () => {
    await evacuate();
    loseReplica();
    assert.deepEqual(await rejoin(), { linstor: 'restored' });
    assert.equal(world.linstor.holders('pvc-1').length, 2);
  });

  it('replaces it with a lease of an earlier release, and drops its note about lost replicas', async () => {
    await evacuate();
    world.lease()!.metadata.annotations['prox-ops.io/replicas-lost'] = 'true';
    loseReplica();
    assert.deepEqual(await rejoin(), { linstor: 'restored' });
    assert.ok(asked().includes('place pvc-1 2 times'));
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/replicas-lost'], undefined);
  });

  it('fails if LINSTOR has no place for a lost replica, and says how to make one', async () => {
    await evacuate();
    loseReplica();
    world.linstor.autoplace = async () => [];
    await expectStepError(rejoin(), /pvc-1 has 1 of 2 replicas/, /linstor resource create/);
  });

  describe('with an offline satellite that holds nothing', () => {
    it('evacuates and restores another node', async () => {
      world.linstor.satellite('c1', 'OFFLINE');
      await evacuate();
      assert.deepEqual(await rejoin(), { linstor: 'restored' });
    });

    it('lets the node of that satellite leave and return, also if LINSTOR has evicted it', async () => {
      world = new World();
      w1 = new NodeSteps(world);
      await world.opened('c1', w1.run);
      world.linstor.satellite('c1', 'OFFLINE').flags = ['EVICTED'];
      await world.clock.run(leave('evacuation', world.inputs('c1'), w1.run.ctx, w1.run.deps));
      assert.deepEqual(await rejoin('c1'), { linstor: 'no satellite' });
      assert.deepEqual(asked(), []);
    });
  });

  it('only waits for the satellite if the node never left', async () => {
    world = new World();
    w1 = new NodeSteps(world);
    world.linstor.unregister('w1');
    world.clock.after(20_000, () => void world.linstor.satellite('w1'));
    assert.deepEqual(await rejoin(), { linstor: 'online' });
    assert.match(world.log, /not registered/);
    assert.deepEqual(asked(), []);
    assert.deepEqual(world.kubernetes.writes, []);
  });

  it('does not wait for a node that has no satellite', async () => {
    assert.deepEqual(await rejoin('c1'), { linstor: 'no satellite' });
  });

  describe('by a VM without a data disk', () => {
    const withoutDisk = (): ReturnType<World['inputs']> => {
      const inputs = world.inputs('w1');
      return { ...inputs, node: { ...inputs.node, satellite: false } };
    };
    const rejoinWithoutDisk = (): Promise<unknown> =>
      world.clock.run(join('evacuation', withoutDisk(), w1.run.ctx, w1.run.deps));

    it('removes its satellite', async () => {
      await evacuate();
      world.linstor.find('w1').connection_status = 'OFFLINE';
      assert.deepEqual(await rejoinWithoutDisk(), { linstor: 'no satellite' });
      assert.equal(await world.linstor.node('w1'), undefined);
    });

    it('does not remove a satellite that has a replica', async () => {
      await evacuate();
      world.linstor.replica('late', 'w1', 1);
      world.linstor.find('w1').connection_status = 'OFFLINE';
      await expectStepError(rejoinWithoutDisk(), /still has a replica of late/);
      assert.deepEqual(asked(), ['evacuate w1']);
    });

    it('restores a satellite that runs without a disk, and waits for no pool', async () => {
      await evacuate();
      world.linstor.blankDisks('w1');
      assert.deepEqual(await rejoinWithoutDisk(), { linstor: 'restored' });
      assert.deepEqual(asked(), ['evacuate w1', 'restore w1', ...TIE_BREAKERS]);
    });

    it('waits for the satellite if the earlier VM had no data disk either', async () => {
      await world.clock.run(leave('evacuation', withoutDisk(), w1.run.ctx, w1.run.deps));
      world.linstor.find('w1').connection_status = 'OFFLINE';
      world.clock.after(30_000, () => void (world.linstor.find('w1').connection_status = 'ONLINE'));
      assert.deepEqual(await rejoinWithoutDisk(), { linstor: 'restored' });
    });
  });

  it('does not cancel an evacuation that prox-ops did not start', async () => {
    world.linstor.find('w1').flags = ['EVACUATE'];
    await rejoin();
    assert.deepEqual(asked(), []);
    assert.match(world.log, /someone else/);
  });

  it('fails if the controller does not answer', async () => {
    world.linstor.down = true;
    await expectStepError(rejoin('c1'), /120 s \(connection refused\)/);
  });
});
