import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { leave } from '../../../operations/src/index';
import { expectStepError } from '../support/expectStepError';
import { LEASE, World, type Run } from '../support/world';

describe('a rollout lease that is lost during a step', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const leaveTurn = (node: string): Promise<void> =>
    world.clock.run(leave('turn', world.inputs(node), run.ctx, run.deps));

  /** Another run takes the lease. */
  const takeOver = (): void => {
    const lease = world.kubernetes.at(LEASE);
    const annotations = { ...lease.metadata.annotations, 'prox-ops.io/run': 'run-2' };
    world.kubernetes.put(LEASE, { ...lease, metadata: { ...lease.metadata, annotations } });
  };

  it('prevents all further writes, including an undo', async () => {
    await leaveTurn('w1');
    world.pod('web', 'w1');
    world.kubernetes.onEvict = () => {
      throw new Error('must not be reached');
    };
    world.kubernetes.onWrite = (line) => {
      if (!line.startsWith('PATCH')) return;
      world.kubernetes.onWrite = () => undefined;
      takeOver();
    };
    const draining = world.clock.run(leave('drain', world.inputs('w1'), run.ctx, run.deps));
    await expectStepError(
      draining,
      /may no longer change the cluster/,
      /Nothing was undone, because this run no longer holds the rollout lease/,
    );
    assert.equal(world.node('w1').spec?.unschedulable, true);
  });

  it('prevents the next write after the engine has ended', async () => {
    await leaveTurn('w1');
    world.engineAlive = false;
    const draining = world.clock.run(leave('drain', world.inputs('w1'), run.ctx, run.deps));
    await expectStepError(draining, /the engine that started this step is gone/);
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });
});
