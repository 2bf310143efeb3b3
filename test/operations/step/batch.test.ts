import assert from 'node:assert/strict';
import { announceReplacement } from '../../../operations/src/lifecycle/diff';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import type { LifecycleStep } from '../../../operations/src/runtime/contract/contract';
import { NodeSteps } from '../../../operations/src/lifecycle/nodeSteps';
import { driverSteps } from '../../../operations/src/runtime/contract/table';
import { abortInPlace } from '../support/inPlace';
import { decideLease, type LeaseRequest } from '../../../operations/src/lease/leaseDecision';
import { fromLease, toLease, type NodeInProgress, type RolloutLease } from '../../../operations/src/lease/leaseRecord';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

const BATCH = ['w1', 'w2'];

function out(node: string, evacuated = false): NodeInProgress {
  return { node, vm: `uuid-${node}`, step: 'drain', evacuated, places: {} };
}

function record(more: Partial<RolloutLease> = {}): RolloutLease {
  return {
    holder: 'x@here:1',
    run: 'run-1',
    renewedAt: 0,
    acquiredAt: 0,
    seconds: 30,
    transitions: 0,
    inProgress: [],
    ...more,
  };
}

function asking(node: string, more: Partial<LeaseRequest> = {}): LeaseRequest {
  return { node, run: 'run-1', holder: 'x@here:2', now: 1000, batch: BATCH, opens: true, ...more };
}

const living = (): boolean => false;
const dead = (): boolean => true;

describe('the rollout lease: which node may leave while another one is out of service', () => {
  const held = record({ inProgress: [out('w1')], batch: BATCH });

  it('allows another member of the batch of the same run', () => {
    assert.deepEqual(decideLease(held, asking('w2'), living), { kind: 'take', progress: undefined });
  });

  const refused: [string, RolloutLease, LeaseRequest][] = [
    ['a run that replaces one node at a time', held, asking('w2', { batch: [] })],
    ['an engine, because it would drain several nodes at once', held, asking('w2', { opens: false })],
    ['a node outside of the batch', held, asking('w3')],
    ['a batch that is missing in the lease', record({ inProgress: [out('w1')] }), asking('w2')],
    ['a batch that differs from the one in the lease', held, asking('w2', { batch: ['w2', 'w3'] })],
    ['another run with the same batch', held, asking('w2', { run: 'run-2' })],
    ['a batch while a node outside of it is out of service', record({ inProgress: [out('c1')] }), asking('w1')],
    [
      'a batch while one of the nodes out of service is not a member',
      record({ inProgress: [out('w1'), out('w3')], batch: BATCH }),
      asking('w2'),
    ],
  ];
  for (const [what, lease, who] of refused)
    it(`refuses ${what}`, () => {
      const decision = decideLease(lease, who, dead);
      assert.equal(decision.kind, 'refuse');
      assert.match(JSON.stringify(decision), /is out of service/);
    });

  it('allows a later run to finish each node of a batch, after the first run has ended', () => {
    const left = record({ inProgress: [out('w1'), out('w2')], batch: BATCH, process: {} as never });
    const other = asking('w2', { run: 'run-2', opens: false });
    assert.deepEqual(decideLease(left, other, dead), { kind: 'take', progress: out('w2'), from: 'x@here:1' });
    assert.equal(decideLease(left, other, living).kind, 'refuse');
    assert.equal(decideLease(left, { ...other, batch: [] }, dead).kind, 'refuse');
  });

  it('allows an engine to take the lease from the driver of the same run', () => {
    const left = record({ inProgress: [out('w2')], batch: BATCH, process: {} as never });
    const engine = asking('w2', { batch: [], opens: false });
    assert.deepEqual(decideLease(left, engine, living), { kind: 'take', progress: out('w2') });
    assert.equal(decideLease(left, { ...engine, run: 'run-2' }, living).kind, 'refuse');
    assert.equal(decideLease(record({ inProgress: [out('w2')], process: {} as never }), engine, living).kind, 'refuse');
  });

  it('watches a lease that another machine renewed in the future, instead of waiting for hours', () => {
    const ahead = record({ holder: 'x@laptop:1', run: 'run-0', renewedAt: 3 * 3_600_000, process: {} as never });
    const unknown = (): undefined => undefined;
    assert.equal(decideLease(ahead, asking('w1'), unknown).kind, 'observe');
    assert.equal(decideLease({ ...ahead, renewedAt: 2000 }, asking('w1'), unknown).kind, 'refuse');
  });

  it('names every node that is out of service', () => {
    const left = record({ inProgress: [out('w1'), out('w2')], batch: BATCH });
    const decision = decideLease(left, asking('w3', { batch: [] }), dead);
    assert.match(JSON.stringify(decision), /node w1 is out of service.*; node w2 is out of service/);
  });
});

describe('the rollout lease: its annotations', () => {
  it('have the old format for a single node', () => {
    const lease = toLease(record({ inProgress: [out('w1', true)] }), 'kube-system');
    const keys = ['evacuation', 'node', 'places', 'run', 'step', 'version', 'vm'].map((key) => `prox-ops.io/${key}`);
    assert.deepEqual(Object.keys(lease.metadata.annotations ?? {}).sort(), keys);
    assert.deepEqual(fromLease(lease).inProgress, [out('w1', true)]);
  });

  it('are read as they were written for several nodes', () => {
    const written = record({ inProgress: [out('w1', true), out('w2')], batch: BATCH });
    const lease = toLease(written, 'kube-system');
    assert.equal(lease.metadata.annotations?.['prox-ops.io/mates'], JSON.stringify([out('w2')]));
    assert.deepEqual(fromLease(lease), written);
  });
});

describe('a preview that replaces several nodes', () => {
  it('is allowed only for the batch of the run', () => {
    const env = runEnvironment({ update: { batch: ['w1', 'w2'] } });
    const announced = new Set<string>();
    announceReplacement('w1', announced, env);
    announceReplacement('w2', announced, env);
    assert.throws(() => announceReplacement('w3', announced, env), /w1, w2 and w3/);
  });
});

describe('a batch, step by step', () => {
  let world: World;
  let driver: Run;
  let engine: Run;

  beforeEach(() => {
    world = new World();
    driver = inBatch(world.run('driver'));
    engine = byEngine(world.run('engine'));
    world.proofs.set('driver', false);
    world.proofs.set('engine', false);
  });

  /** The process of the run itself. */
  function inBatch(run: Run, batch = BATCH): Run {
    return { ctx: { ...run.ctx, runId: 'run-1', batch }, deps: run.deps };
  }

  /** An engine that the run starts. It only gets the batch through the environment. */
  function byEngine(run: Run, batch = BATCH): Run {
    const env = runEnvironment({ update: { batch, wholeBatch: true } });
    return { ctx: { ...run.ctx, runId: 'run-1' }, deps: { ...run.deps, env } };
  }

  const drainWorker = (node: string, by = driver): Promise<void> =>
    world.clock.run(new NodeSteps(world.inputs(node), { ctx: by.ctx, deps: { ...by.deps } }).leave(driverSteps(true)));
  const leaveStep = (step: LifecycleStep, node: string, by = engine): Promise<void> =>
    world.clock.run(leave(step, world.inputs(node), by.ctx, by.deps));
  const joinStep = (step: LifecycleStep, node: string, by = engine): Promise<unknown> =>
    world.clock.run(join(step, world.inputs(node), by.ctx, by.deps));
  const restore = (node: string, by = driver): Promise<void> => world.clock.run(abortInPlace(world.inputs(node), by));
  const setRunning = (node: string, runs: boolean): void => {
    world.ready(node, runs);
    world.linstor.find(node).connection_status = runs ? 'ONLINE' : 'OFFLINE';
  };
  const open = (): string[] => {
    const lease = world.lease();
    return lease ? fromLease(lease as never).inProgress.map(({ node }) => node) : [];
  };

  it('drains two workers one after the other, and moves a replica again if it was moved to the second one', async () => {
    world.linstor.replica('r1', 'w1');
    world.linstor.replica('r1', 'w3');
    await expectStepError(drainWorker('w1'), /no other node may take a replica/);
    world.addWorker('w4');
    await drainWorker('w1');
    assert.deepEqual(world.linstor.on('w2'), ['r1']);
    await drainWorker('w2');
    assert.deepEqual([world.linstor.on('w1'), world.linstor.on('w2'), world.linstor.on('w4')], [[], [], ['r1']]);
    assert.deepEqual(open(), ['w1', 'w2']);
    assert.deepEqual(world.linstor.writes, ['evacuate w1', 'evacuate w2']);
  });

  it('refuses a third worker, another run and a control plane', async () => {
    await drainWorker('w1');
    await drainWorker('w2');
    await expectStepError(drainWorker('w3'), /node w1 is out of service.*node w2 is out/);
    await expectStepError(leaveStep('turn', 'w2', world.run('run-2')), /is out of service/);
    await expectStepError(leaveStep('turn', 'c1', inBatch(world.run('driver'), ['w1', 'w2', 'c1'])), /node w1 is out/);
  });

  it('refuses the second node of an engine that drains two nodes, even if both are in its batch', async () => {
    await leaveStep('turn', 'w1');
    await expectStepError(leaveStep('turn', 'w2'), /node w1 is out of service/);
  });

  it('refuses a worker while a control plane is out of service, even if both are in the batch', async () => {
    const both = inBatch(world.run('driver'), ['c1', 'w1']);
    await leaveStep('turn', 'c1', both);
    await expectStepError(leaveStep('turn', 'w1', both), /node c1 is out of service/);
  });

  it('refuses the second worker if a node outside of the batch is not Ready', async () => {
    await drainWorker('w1');
    world.ready('w3', false);
    await expectStepError(drainWorker('w2'), /while w3 is unhealthy\. w3 is not Ready/, /lease was released/);
    assert.deepEqual(open(), ['w1']);
  });

  it('finds the steps done in the engine, and checks again before it deletes the second VM', async () => {
    world.linstor.replica('r1', 'w3');
    await drainWorker('w1');
    await drainWorker('w2');
    for (const node of BATCH) for (const step of ['turn', 'drain', 'evacuation'] as const) await leaveStep(step, node);
    await leaveStep('gate', 'w1');
    setRunning('w1', false);
    await leaveStep('turn', 'w2');
    await leaveStep('evacuation', 'w2');
    await leaveStep('gate', 'w2');
    world.linstor.model.cluster.replica('r1', 'w3')!.flags.add('INACTIVE');
    await expectStepError(leaveStep('gate', 'w2'), /LINSTOR has 1 faulty replica/);
  });

  it('refuses a node if LINSTOR leaves any resource on it', async () => {
    world.linstor.replica('client', 'w1', 1, { flags: ['DISKLESS', 'DRBD_DISKLESS'] });
    world.linstor.answers = [[]];
    await expectStepError(drainWorker('w1'), /in a batch, because LINSTOR/);
  });

  it('restores pods, storage and the lease in the run, one node at a time, and not in the engine', async () => {
    await drainWorker('w1');
    await drainWorker('w2');
    for (const step of ['gate', 'evacuation', 'drain', 'turn'] as const) await joinStep(step, 'w1');
    assert.deepEqual(open(), ['w1', 'w2']);
    assert.equal(world.node('w1').spec?.unschedulable, true);
    assert.ok(!world.linstor.writes.includes('restore w1'));
    // The other member is still out of service. The run does not wait for it.
    setRunning('w2', false);
    await restore('w1');
    assert.deepEqual(open(), ['w2']);
    assert.ok(!world.node('w1').spec?.unschedulable);
    assert.ok(world.linstor.writes.includes('restore w1'));
    const { annotations } = world.lease()?.metadata ?? assert.fail();
    assert.equal(annotations['prox-ops.io/node'], 'w2');
    assert.equal(annotations['prox-ops.io/mates'], undefined);
    assert.equal(annotations['prox-ops.io/batch'], JSON.stringify(BATCH));
  });

  describe('after the run was killed with both nodes out of service', () => {
    let next: Run;
    let nextEngine: Run;

    beforeEach(async () => {
      await drainWorker('w1');
      await drainWorker('w2');
      world.proofs.set('driver', true);
      const batch = fromLease(world.lease() as never).batch ?? [];
      next = { ...world.run('next'), ctx: { ...world.run('next').ctx, batch } };
      const env = runEnvironment({ update: { batch, wholeBatch: true } });
      nextEngine = { ctx: world.run('next-engine').ctx ?? {}, deps: { ...world.run('next-engine').deps, env } };
      Object.assign(nextEngine.ctx, { runId: 'next' });
      world.proofs.set('next', false);
      world.proofs.set('next-engine', false);
    });

    it('restores them one after the other in another run with the same batch', async () => {
      for (const node of BATCH) {
        await restore(node, next);
        assert.ok(!world.node(node).spec?.unschedulable);
      }
      assert.deepEqual(open(), []);
      assert.deepEqual(world.linstor.writes.slice(2), ['restore w1', 'restore w2']);
    });

    it('refuses both for a run that replaces one node at a time', async () => {
      await expectStepError(leaveStep('turn', 'w1', world.run('other')), /node w2 is out of service/);
      await expectStepError(leaveStep('turn', 'w2', world.run('other')), /node w1 is out of service/);
    });

    it('does not take the lease from a run that is still alive', async () => {
      world.proofs.set('driver', false);
      await expectStepError(restore('w1', next), /tester@here:driver holds it/);
    });

    it('lets an engine finish one node while the other VM is still deleted', async () => {
      setRunning('w2', false);
      for (const step of ['gate', 'evacuation', 'drain', 'turn'] as const) await joinStep(step, 'w1', nextEngine);
      assert.deepEqual(open(), BATCH);
      await restore('w1', next);
      assert.deepEqual(open(), ['w2']);
      setRunning('w2', true);
      for (const step of ['gate', 'evacuation', 'drain', 'turn'] as const) await joinStep(step, 'w2', nextEngine);
      await restore('w2', next);
      assert.deepEqual(open(), []);
    });
  });

  it('releases the lease after the last node', async () => {
    await drainWorker('w1');
    await drainWorker('w2');
    for (const node of BATCH) await restore(node);
    assert.equal(world.lease()?.spec['holderIdentity'], '');
    assert.deepEqual(Object.keys(world.lease()?.metadata.annotations ?? {}), [
      'prox-ops.io/version',
      'prox-ops.io/baseline',
    ]);
  });
});
