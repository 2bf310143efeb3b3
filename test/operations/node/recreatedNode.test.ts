import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { type LifecycleStep } from '../../../operations/src/runtime/contract/contract';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

const NODE = '/api/v1/nodes/w1';
const TAINT = { key: 'dedicated', value: 'home', effect: 'NoSchedule' };
const NOT_READY = { key: 'node.kubernetes.io/not-ready', effect: 'NoSchedule' };

describe('a Node that is deleted while its VM is replaced', () => {
  let world: World;
  let run: Run;
  let taints: (typeof TAINT)[];

  const node = () => world.kubernetes.at(NODE);
  const joins = async (...steps: LifecycleStep[]) => {
    for (const step of steps) await world.clock.run(join(step, world.inputs('w1'), run.ctx, run.deps));
  };
  const leaves = async (...steps: LifecycleStep[]) => {
    const inputs = { ...world.inputs('w1'), taints };
    for (const step of steps) await world.clock.run(leave(step, inputs, run.ctx, run.deps));
  };
  const registers = (uid = 'new', metadata = {}, spec = {}, { status } = node()) =>
    world.kubernetes.put(NODE, { metadata: { uid, ...metadata }, spec, status });
  const recorded = () => world.lease()?.metadata.annotations['prox-ops.io/manual'];

  beforeEach(() => {
    world = new World();
    world.withoutLinstor = true;
    world.set({ healthTimeout: 60, healthTries: 1 });
    run = world.run('run');
    taints = [];
    registers('old', { labels: { zigbee: 'true' }, annotations: { note: 'attic' } }, { taints: [TAINT] });
  });

  it('gets its manual labels, taints and annotations back while it is not Ready yet', async () => {
    await leaves('turn', 'drain', 'gate');
    world.ready('w1', false);
    const old = node();
    world.kubernetes.remove(NODE);
    world.machine('w1').status = { ready: false };
    world.clock.after(20_500, () => registers('new', {}, { taints: [NOT_READY] }, old));
    let early: unknown;
    world.clock.after(21_500, () => {
      early = node().spec;
      world.ready('w1', true);
      world.machine('w1').status = {};
    });
    await joins('gate', 'drain', 'turn');
    assert.deepEqual(early, { taints: [NOT_READY, TAINT], unschedulable: true });
    assert.deepEqual([node().metadata.labels, node().metadata.annotations], [{ zigbee: 'true' }, { note: 'attic' }]);
    assert.equal(node().spec.unschedulable, undefined);
    assert.equal(recorded(), undefined);
  });

  it('gets what was changed during the drain', async () => {
    await leaves('turn', 'drain');
    node().metadata.labels = { zwave: 'true' };
    await leaves('gate');
    registers();
    await joins('gate');
    assert.deepEqual(node().metadata.labels, { zwave: 'true' });
  });

  it('does not get back what a person has removed from the new Node', async () => {
    await leaves('turn', 'drain', 'gate');
    registers();
    await joins('gate');
    assert.deepEqual(node().spec.taints, [TAINT]);
    node().spec.taints = [];
    await joins('gate', 'drain', 'turn');
    assert.deepEqual(node().spec.taints, []);
  });

  it('keeps the value that the stack file has given the new Node', async () => {
    await leaves('turn', 'drain', 'gate');
    registers('new', { labels: { zigbee: 'false' } });
    await joins('gate');
    assert.deepEqual([node().metadata.labels, node().spec.taints], [{ zigbee: 'false' }, [TAINT]]);
  });

  it('does not get a taint back that came from the stack file', async () => {
    taints = [{ ...TAINT, key: 'gpu' }];
    node().spec.taints.push(...taints);
    await leaves('turn', 'drain', 'gate');
    registers();
    await joins('gate');
    assert.deepEqual(node().spec.taints, [TAINT]);
  });

  it('stays cordoned if a person had cordoned it', async () => {
    node().spec.unschedulable = true;
    await leaves('turn', 'drain', 'gate');
    registers();
    await joins('gate', 'drain', 'turn');
    assert.deepEqual([node().spec.unschedulable, node().metadata.annotations], [true, { note: 'attic' }]);
  });

  it('loses nothing if the new machine leaves again before it has joined', async () => {
    await leaves('turn', 'drain', 'gate');
    registers('second');
    await leaves('turn', 'drain', 'gate');
    registers('third');
    await joins('gate');
    assert.deepEqual([node().metadata.labels, node().spec.taints], [{ zigbee: 'true' }, [TAINT]]);
  });

  it('gets them if it is registered only after the first steps of the join', async () => {
    await leaves('turn', 'drain', 'gate');
    await joins('gate', 'drain');
    const old = node();
    world.kubernetes.remove(NODE);
    world.clock.after(20_000, () => registers('new', {}, {}, old));
    await joins('turn');
    assert.deepEqual(node().spec.taints, [TAINT]);
  });

  it('does not overwrite a taint that a controller sets at the same time', async () => {
    await leaves('turn', 'drain', 'gate');
    registers('new', {}, { unschedulable: true });
    world.kubernetes.onWrite = (line) => {
      if (line !== `PATCH ${NODE}`) return;
      world.kubernetes.onWrite = () => undefined;
      registers('new', {}, { unschedulable: true, taints: [NOT_READY] });
    };
    await joins('gate');
    assert.deepEqual(node().spec.taints, [NOT_READY, TAINT]);
  });

  it('stays cordoned while the API server refuses them, and gets them in the next run', async () => {
    await leaves('turn', 'drain', 'gate');
    registers();
    world.kubernetes.onWrite = (line) => {
      if (line === `PATCH ${NODE}` && node().spec.unschedulable)
        throw new KubernetesError(500, 'InternalError', 'failed calling webhook', line);
    };
    await expectStepError(joins('gate'), /failed calling webhook/);
    assert.equal(node().spec.unschedulable, true);
    world.kubernetes.onWrite = () => undefined;
    await joins('gate', 'drain', 'turn');
    assert.deepEqual(node().spec, { taints: [TAINT] });
  });

  it('names the pods that started on it while no run was watching', async () => {
    await leaves('turn', 'drain', 'gate');
    registers();
    world.pod('stray', 'w1');
    world.pod('wanted', 'w1', { spec: { tolerations: [{ key: TAINT.key, operator: 'Exists' }] } });
    await joins('gate');
    assert.match(world.log, /left to do: .*dedicated=home:NoSchedule.* kubectl delete pod -n default stray$/m);
    assert.doesNotMatch(world.log, /wanted/);
  });

  it('joins with a lease of an earlier release, which has no such record', async () => {
    await leaves('turn', 'drain', 'gate');
    assert.ok(recorded());
    delete world.lease()!.metadata.annotations['prox-ops.io/manual'];
    registers();
    await joins('gate');
    assert.equal(node().spec.unschedulable, true);
    await joins('drain', 'turn');
    assert.deepEqual(node().spec, {});
  });

  it('keeps the lease small, and the rest of what it had, if an annotation is huge', async () => {
    node().metadata.annotations.inventory = 'ä'.repeat(100_000);
    await leaves('turn', 'drain', 'gate');
    assert.ok(recorded()!.length < 1_000);
    registers();
    await joins('gate', 'drain');
    assert.deepEqual(node().metadata.annotations, { note: 'attic' });
  });
});
