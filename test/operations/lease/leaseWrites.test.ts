import assert from 'node:assert/strict';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { fromLease } from '../../../operations/src/lease/leaseRecord';
import { recordProgress, releaseLease } from '../../../operations/src/lease/rolloutLease';
import type { Step } from '../../../operations/src/step/step';
import { continueStep } from '../../../operations/src/lifecycle/steps';
import { expectStepError } from '../support/expectStepError';
import { LEASE, World, type Run } from '../support/world';

describe('writes of the rollout lease', () => {
  const NODES = Array.from({ length: 20 }, (_, index) => `w${index + 1}`);
  let world: World;
  let run: Run;

  const underLease = (node: string, act: (step: Step) => Promise<void>): Promise<void> =>
    continueStep('shutdown', world.inputs(node), act, { ...run.ctx, host: 'pve1', batch: NODES }, run.deps);
  const forAll = (act: (step: Step) => Promise<void>): Promise<void[]> =>
    world.clock.run(Promise.all(NODES.map((node) => underLease(node, act))));
  const inProgress = () => fromLease(world.kubernetes.at(LEASE)).inProgress;

  /** Another program wins every write for this many milliseconds. */
  function conflictFor(ms: number): void {
    const end = world.clock.elapsed() + ms;
    world.kubernetes.onWrite = (line) => {
      if (world.clock.elapsed() < end) throw new KubernetesError(409, 'Conflict', 'the object has been modified', line);
    };
  }

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  it('records all nodes of a host that write at the same time, without a conflict', async () => {
    await forAll((step) => recordProgress(step, { fault: step.node.name }));
    assert.deepEqual(new Set(inProgress().map(({ fault }) => fault)), new Set(NODES));
    assert.equal(world.kubernetes.writes.length, 2 * NODES.length);
  });

  it('releases the lease for all of them at the same time', async () => {
    await forAll(() => Promise.resolve());
    await forAll(releaseLease);
    assert.deepEqual(inProgress(), []);
  });

  it('pauses and tries again while another program writes the lease', async () => {
    conflictFor(10_000);
    await world.clock.run(underLease('w1', () => Promise.resolve()));
    assert.equal(inProgress()[0]?.node, 'w1');
  });

  it('gives up if the conflicts never end, and lets the next write proceed', async () => {
    conflictFor(Infinity);
    await expectStepError(world.opened('w1', run), /another program .* 30 s/);
    conflictFor(0);
    await world.opened('w1', run);
    assert.equal(inProgress()[0]?.node, 'w1');
  });

  it('sends one renewal for all nodes', async () => {
    await forAll(() => Promise.resolve());
    const before = world.kubernetes.writes.length;
    const replace = world.kubernetes.replace.bind(world.kubernetes);
    world.kubernetes.replace = (path, body) => world.clock.delay(5).then(() => replace(path, body));
    await world.clock.pass(11_000);
    assert.equal(world.kubernetes.writes.length - before, 1);
  });
});
