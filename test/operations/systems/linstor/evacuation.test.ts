import assert from 'node:assert/strict';
import { leave } from '../../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../../support/expectStepError';
import { entry } from '../../support/linstor';
import { World } from '../../support/world';
import { NodeSteps } from '../../storage/nodeSteps';

describe('evacuation of LINSTOR replicas', () => {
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
  const flags = (): string[] => world.linstor.find('w1').flags;
  const asked = (): string[] => world.linstor.writes;

  it('sends one request, reports progress, and returns when no replica is left', async () => {
    await evacuate();
    assert.deepEqual(world.linstor.on('w1'), []);
    assert.deepEqual(world.linstor.on('w3'), ['pvc-1', 'pvc-2']);
    assert.deepEqual(asked(), ['evacuate w1']);
    assert.deepEqual(flags(), ['EVACUATE'], 'no new replicas may be placed here before the VM is deleted');
    assert.match(world.log, /1 replica to move: 10 % of 10\.0 GiB done \(pvc-1\)/);
    assert.match(world.log, /evacuated: .*lvm-thick/);
  });

  it('keeps waiting if LINSTOR answers before it moves any replica', async () => {
    world.linstor.startTime = 15_000;
    const start = world.clock.now();
    await evacuate();
    assert.ok(world.clock.now() - start >= 25_000);
  });

  const replica = (name: string, node: string, more: object) => () => world.linstor.replica(name, node, 1, more);
  const satellite = (node: string, more: object) => () => Object.assign(world.linstor.find(node), more);
  const alone = { type: 'DRBD', drbd: { connections: { w3: { connected: false, message: 'StandAlone' } } } };
  const onEveryNode = (): void => {
    world.linstor.replica('pvc-1', 'w3', 10);
    world.linstor.placeCount = 3;
  };
  const refusals: [title: string, prepare: () => unknown, code: string, facts: RegExp][] = [
    ['a resource is faulty', replica('x', 'w2', { layer_object: alone }), 'linstor-faulty', /x on w2: StandAlone/],
    ['a replica has no state', replica('x', 'w3', { state: undefined }), 'linstor-faulty', /x on w3: unknown/],
    ['another satellite has a flag', satellite('w2', { flags: ['DELETE'] }), 'linstor-satellite-unready', /w2: DELETE/],
    ['someone else evacuates it', satellite('w1', { flags: ['EVACUATE'] }), 'linstor-satellite-flagged', /EVACUATE/],
    ['no pool has room', () => world.linstor.setFree('w3', 1024), 'linstor-no-target', /10\.0 GiB.*on w3.* 0\.0 GiB/],
    ['every other node has a copy', onEveryNode, 'linstor-no-target', /pvc-1 .*no other node may/],
    ['a replica has no DRBD', replica('x', 'w1', { drbd: false }), 'linstor-no-target', /DRBD/],
  ];
  for (const [title, prepare, code, facts] of refusals)
    it(`fails before the request if ${title}`, async () => {
      prepare();
      await w1.refuses('evacuation', code, facts, /not changed/);
      assert.deepEqual(asked(), []);
    });

  it('does not need space for a surplus replica', async () => {
    world.linstor.replica('pvc-1', 'w3', 10);
    for (const node of ['w2', 'w3']) world.linstor.setFree(node, 0);
    await evacuate();
  });

  it('moves a single replica to another node', async () => {
    world.linstor.replica('sole', 'w1', 1);
    await evacuate();
    assert.deepEqual(world.linstor.holders('sole').length, 1);
  });

  it('leaves a replica in an unguarded pool if another node has a good copy', async () => {
    for (const node of ['w1', 'w2']) world.linstor.replica('scratch', node, 1, { pool: 'scratch' });
    world.linstor.answers = [[entry('warning', 1020, "Resource 'scratch' cannot be evacuated")]];
    world.clock.after(5_000, () => world.linstor.forget('pvc-1', 'w1'));
    await evacuate();
    assert.match(world.log, /unguarded .*'scratch'/);
  });

  it('fails and clears the flag after warning 1020 (not evacuating)', async () => {
    world.linstor.answers = [
      [entry('warning', 1020, "Resource 'pvc-1' cannot be evacuated as no available storage pool was found")],
    ];
    await expectStepError(evacuate(), /no available storage pool was found/, /cancelled/);
    assert.deepEqual(asked(), ['evacuate w1', 'restore w1']);
    assert.deepEqual(flags(), []);
  });

  it('repeats the request after error 997 (in use), because LINSTOR only sets the flag', async () => {
    world.linstor.answers = [[entry('error', 997, "Resource 'pvc-1' is still in use.")]];
    await evacuate();
    assert.deepEqual(asked(), ['evacuate w1', 'evacuate w1']);
    assert.deepEqual(world.linstor.on('w1'), []);
  });

  it('fails and clears the flag if a replica stays in use', async () => {
    const busy = entry('error', 997, "Resource 'pvc-1' is still in use.");
    world.linstor.answers = [[busy], [busy], [busy]];
    await expectStepError(evacuate(), /pvc-1' is still in use/, /cancelled/);
    assert.deepEqual(flags(), []);
  });

  it('waits until replicas are released before it sends the request', async () => {
    world.linstor.simulated.use('pvc-1', 'w1', true);
    world.clock.after(8_000, () => world.linstor.simulated.use('pvc-1', 'w1', false));
    assert.ok(await w1.textOf('linstor-still-in-use'));
    await evacuate();
    assert.match(world.log, /still uses pvc-1/);
  });

  it('fails and clears the flag after any other error', async () => {
    world.linstor.answers = [[entry('error', 300, 'database trouble')]];
    await expectStepError(evacuate(), /database trouble/, /cancelled/);
  });

  it('fails and clears the flag after linstorEvacuationTimeout if the synchronisation is stuck', async () => {
    world.linstor.simulated.stuck = true;
    const start = world.clock.now();
    await expectStepError(evacuate(), /2700 s \(linstor\.evacuationTimeout\).*pvc-1/, /cancelled/);
    assert.ok(world.clock.now() - start >= 2_700_000);
    assert.deepEqual(flags(), []);
  });

  it('names the faulty replica that keeps it from ending', async () => {
    world.linstor.simulated.stuck = true;
    world.clock.after(5_000, () => world.linstor.report('pvc-1', 'w3', { disk: 'Outdated' }));
    await expectStepError(evacuate(), /linstor\.evacuationTimeout/, /faults: pvc-1 on \w+: Outdated/);
  });

  it('reports that the node may still have the flag if restoring it has no effect', async () => {
    world.linstor.answers = [[entry('warning', 1020, "Resource 'pvc-1' cannot be evacuated")]];
    world.linstor.restores = false;
    await expectStepError(evacuate(), /may still be flagged EVACUATE/);
  });

  it('repeats the request if nothing moves although no replica is in use', async () => {
    world.linstor.answers = [[]];
    await evacuate();
    assert.deepEqual(asked(), ['evacuate w1', 'evacuate w1']);
    assert.match(world.log, /asking LINSTOR again/);
  });

  it('continues when the Piraeus operator clears the flag while replicas move', async () => {
    world.linstor.model.world.syncPerGib = 10_000;
    world.clock.after(3_000, () => (world.linstor.find('w1').flags = []));
    await evacuate();
    assert.deepEqual(world.linstor.on('w1'), []);
    assert.deepEqual(asked(), ['evacuate w1']);
    assert.match(world.log, /EVACUATE was cleared/);
  });

  it('keeps new replicas off the node until it returns, even after the Piraeus operator has cleared the flag', async () => {
    const before = { ...world.linstor.find('w1').props };
    await evacuate();
    world.linstor.find('w1').flags = [];
    const target = (): string | undefined => world.linstor.find('w1').props['AutoplaceTarget'];
    assert.equal(target(), 'False');
    await w1.join('evacuation');
    assert.deepEqual(world.linstor.find('w1').props, before);
  });

  it('does not change the AutoplaceTarget that a user has set', async () => {
    const before = { ...Object.assign(world.linstor.find('w1').props, { AutoplaceTarget: 'true' }) };
    await evacuate();
    assert.deepEqual([asked(), world.linstor.find('w1').props], [['evacuate w1'], before]);
  });

  it('resumes after a killed run, even if the Piraeus operator has cleared the flag', async () => {
    world.linstor.model.world.syncPerGib = 10_000;
    const killed = leave('evacuation', world.inputs('w1'), w1.run.ctx, w1.run.deps);
    killed.catch(() => undefined);
    await world.clock.pass(20_000);
    world.linstor.find('w1').flags = [];
    w1.nextRun();
    await evacuate();
    assert.deepEqual(asked(), ['evacuate w1']);
    assert.deepEqual(world.linstor.on('w1'), []);
  });

  it('keeps watching the replicas when the request gets no answer in time', async () => {
    world.linstor.answerTime = 400_000;
    world.linstor.model.world.syncPerGib = 35_000;
    await evacuate();
    assert.deepEqual(world.linstor.on('w1'), []);
    assert.deepEqual(asked(), ['evacuate w1']);
    assert.match(world.log, /no answer within 300 s/);
  });

  describe('with an extra node, where an unnecessary request would create an unnecessary copy', () => {
    beforeEach(() => world.addWorker('w4'));
    const copies = (): number => world.linstor.holders('pvc-1').length;

    it('does not repeat the request while LINSTOR deletes the old replicas', async () => {
      const { resources } = world.linstor;
      const old = (await resources()).find(({ node_name }) => node_name === 'w1')!;
      const isDeleting = () => world.linstor.on('w1').length === 0 && world.clock.elapsed() < 100_000;
      world.linstor.resources = async () => [
        ...(await resources()),
        ...(isDeleting() ? [{ ...old, flags: ['DELETE'] }] : []),
      ];
      await evacuate();
      assert.deepEqual(asked(), ['evacuate w1']);
      assert.equal(copies(), 2);
    });

    it('measures a stall from the answer to the last request', async () => {
      world.linstor.answers = [[]];
      world.linstor.answerTime = 30_000;
      world.linstor.startTime = 35_000;
      await evacuate();
      assert.deepEqual(asked(), ['evacuate w1', 'evacuate w1']);
      assert.equal(copies(), 2);
    });
  });

  it('fails if the controller does not answer', async () => {
    world.linstor.down = true;
    await expectStepError(evacuate(), /120 s \(connection refused\)/);
    assert.deepEqual(asked(), []);
  });

  it('waits for a controller whose pod the drain has just moved', async () => {
    world.linstor.down = true;
    world.clock.after(60_000, () => void (world.linstor.down = false));
    await evacuate();
    assert.deepEqual(world.linstor.on('w1'), []);
  });

  it('tolerates a controller that does not answer for a while', async () => {
    world.clock.after(2_000, () => void (world.linstor.down = true));
    world.clock.after(30_000, () => void (world.linstor.down = false));
    await evacuate();
    assert.deepEqual(world.linstor.on('w1'), []);
  });

  it('fails if the controller stops answering, and reports that the node may still have the flag', async () => {
    world.clock.after(2_000, () => void (world.linstor.down = true));
    const start = world.clock.now();
    await expectStepError(evacuate(), /120 s \(connection refused\)/, /w1 .*flagged EVACUATE/);
    assert.ok(world.clock.now() - start < 200_000);
  });

  it('does nothing for a dead node that LINSTOR does not list', async () => {
    world.linstor.unregister('w1');
    world.ready('w1', false);
    await evacuate();
    assert.match(world.log, /not registered/);
  });

  it('reports that the guard is switched off', async () => {
    world.set({ linstorGuardEnabled: false });
    await evacuate();
    assert.match(world.log, /linstor\.guardEnabled/);
    assert.deepEqual(asked(), []);
  });

  it('fails for a node that LINSTOR has evicted', async () => {
    world.linstor.find('w1').flags = ['DELETE', 'EVICTED'];
    await expectStepError(evacuate(), /has evicted/, /linstor node restore w1/);
    assert.deepEqual(asked(), []);
  });

  it('resumes a running evacuation after a killed run, without a second request', async () => {
    await evacuate();
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/evacuation'], 'asked');
    w1.nextRun();
    await evacuate();
    assert.deepEqual(asked(), ['evacuate w1']);
    assert.match(world.log, /resuming/);
  });
});
