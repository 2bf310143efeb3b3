import assert from 'node:assert/strict';
import { ApiServerRestarts, restartsStaticPods } from '../../../operations/src/apiServer/apiServerRestarts';
import { addressOf, CONTROL_PLANES, World } from '../support/world';

describe('a new configuration for all API servers', () => {
  let world: World;
  let applied: string[];

  beforeEach(() => {
    world = new World();
    world.set({ nodeReadyTimeout: 60 });
    world.talos.vip = addressOf('c1');
    world.talos.serviceState = () => Promise.resolve('Running');
    applied = [];
  });

  /** As the engine does it: all at once. @returns the errors. */
  async function update(apply: (node: string) => void): Promise<string[]> {
    const { ctx, deps } = world.run('run-1');
    const restarts = new ApiServerRestarts(ctx, deps);
    const all = CONTROL_PLANES.map(async (node) => {
      await restarts.before(world.inputs(node));
      applied.push(node);
      apply(node);
      await restarts.after(world.inputs(node));
    });
    const results = await world.clock.run(Promise.allSettled(all));
    return results.flatMap((result) => (result.status === 'rejected' ? [String(result.reason)] : []));
  }

  /** The old API server serves until the kubelet finds the new pod. */
  function restart(node: string, trouble?: string): void {
    const machine = world.machine(node);
    machine.configVersion = '2';
    world.clock.after(15_000, () => {
      machine.apiTrouble = 'connection refused';
      world.staticPods(node, '2');
    });
    world.clock.after(25_000, () => void (machine.apiTrouble = trouble));
  }

  it('reaches one at a time, and none while it has the VIP', async () => {
    const errors = await update((node) => {
      assert.notEqual(world.talos.vip, addressOf(node));
      restart(node);
    });
    assert.deepEqual([errors, applied], [[], CONTROL_PLANES]);
    assert.ok(world.clock.elapsed() >= 75_000);
  });

  it('reaches only one if that does not return', async () => {
    const errors = await update((node) => restart(node, 'connection refused'));
    assert.deepEqual(applied, ['c1']);
    assert.match(errors[2] ?? '', /c1 to serve with its new configuration first.*c3 keeps its configuration/);
  });

  it('does not wait for ever if a machine refuses it', async () => {
    assert.equal((await update(() => assert.fail('refused'))).length, 3);
    assert.deepEqual(applied, ['c1']);
  });

  it('reaches broken ones first', async () => {
    for (const node of ['c2', 'c3']) world.machine(node).apiTrouble = 'connection refused';
    assert.deepEqual([await update(restart), applied], [[], ['c2', 'c3', 'c1']]);
  });

  it('is one that changes settings of the static pods', () => {
    const before = 'machine: {}\ncluster: {apiServer: {}}';
    assert.equal(
      restartsStaticPods(before, 'machine: {nodeLabels: {a: b}}\ncluster: {apiServer: {}, etcd: {}}'),
      false,
    );
    assert.equal(restartsStaticPods(before, 'machine: {}\ncluster: {apiServer: {extraArgs: {v: "2"}}}'), true);
  });
});
