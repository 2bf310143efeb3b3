import assert from 'node:assert/strict';
import { startFirstProbes } from '../../../operations/src/checks/earlyProbes';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { recordProgress } from '../../../operations/src/lease/rolloutLease';
import { continueStep, join, leave, stepWithoutLease } from '../../../operations/src/lifecycle/steps';
import { expectStepError } from '../support/expectStepError';
import { ended, FakeJobs } from '../support/fakeJobs';
import { World } from '../support/world';

describe('test pods that start when a returning node is Ready', () => {
  let world: World;
  let run: ReturnType<World['run']>;
  let jobs: FakeJobs;
  let isBroken: boolean;

  const step = (act: typeof join | typeof leave, name: 'turn' | 'gate', node: string, ctx = {}) =>
    world.clock.run<unknown>(act(name, world.inputs(node), { ...run.ctx, ...ctx }, run.deps));
  /** The nodes of the Jobs that `act` creates. */
  const madeBy = async (act: () => Promise<unknown>) => {
    const before = jobs.made.length;
    await act();
    return jobs.made.slice(before).map(({ spec }) => spec.template.spec.nodeName);
  };
  const becomeReady = async () => {
    await step(join, 'gate', 'w1', { nextNode: 'w2' });
    await world.clock.run(world.clock.delay(1000));
  };
  const left = () => world.kubernetes.paths().filter((path) => path.includes('/jobs/'));

  beforeEach(async () => {
    world = new World();
    run = world.run('run-1');
    isBroken = false;
    world.set({ probeImage: 'registry.test/agnhost:1' });
    jobs = new FakeJobs(world.kubernetes, world.clock);
    jobs.outcome = (job) => {
      const [{ name }] = job.spec.template.spec.containers;
      return ended(job, isBroken ? { [name]: { exitCode: 1, message: 'DNS: i/o timeout' } } : {});
    };
    await step(leave, 'turn', 'w1');
  });

  it('answer the checks after that node, and those before the next one', async () => {
    assert.deepEqual((await madeBy(becomeReady)).sort(), ['w1', 'w1', 'w1', 'w2', 'w2']);
    assert.deepEqual(await madeBy(() => step(join, 'turn', 'w1')), []);
    assert.deepEqual(await madeBy(() => step(leave, 'turn', 'w2')), []);
    assert.deepEqual(left(), []);
    isBroken = true;
    await expectStepError(step(join, 'turn', 'w2'), /Pods on w2 can no longer/);
  });

  it('answer the check before the first node, although they start without the lease', async () => {
    await step(join, 'turn', 'w1');
    const start = () => world.clock.run(stepWithoutLease('', world.inputs('w2'), startFirstProbes, run.ctx, run.deps));
    assert.deepEqual(await madeBy(start), ['w2', 'w2']);
    assert.deepEqual([await madeBy(() => step(leave, 'turn', 'w2')), left()], [[], []]);
    isBroken = true;
    await expectStepError(step(join, 'turn', 'w2'), /Pods on w2 can no longer/);
  });

  it('also ask each DNS pod on the next node', async () => {
    world.kubernetes.put('/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns-x', {
      metadata: { namespace: 'kube-system', labels: { 'kubernetes.io/service-name': 'kube-dns' } },
      ports: [{ port: 53 }],
      endpoints: [{ addresses: ['10.244.2.7'], nodeName: 'w2' }],
    });
    await becomeReady();
    await step(join, 'turn', 'w1');
    assert.deepEqual([await madeBy(() => step(leave, 'turn', 'w2')), left()], [[], []]);
  });

  it('are repeated if they have failed, so that the next node loses no check', async () => {
    isBroken = true;
    await becomeReady();
    isBroken = false;
    assert.deepEqual(await madeBy(() => step(join, 'turn', 'w1')), ['w1', 'w1', 'w1']);
    assert.deepEqual(await madeBy(() => step(leave, 'turn', 'w2')), ['w2', 'w2']);
    isBroken = true;
    await expectStepError(step(join, 'turn', 'w2'), /Pods on w2 can no longer/);
  });

  it('do not count after another boot', async () => {
    await becomeReady();
    Object.assign(world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo, { bootID: 'another' });
    isBroken = true;
    await expectStepError(step(join, 'turn', 'w1'), /test pod on w1 cannot connect/);
  });

  it('do not count in another run', async () => {
    await becomeReady();
    await step(join, 'turn', 'w1');
    run = world.run('run-2');
    assert.deepEqual(await madeBy(() => step(leave, 'turn', 'w2')), ['w2', 'w2']);
  });

  it('do not count for the last round of a watch', async () => {
    await becomeReady();
    isBroken = true;
    await expectStepError(step(join, 'turn', 'w1', { watch: { seconds: 30 } }), /test pod on w1 cannot connect/);
  });

  it('do not start on a node whose settings may still change', async () => {
    const note = (own: Parameters<typeof recordProgress>[0]) => recordProgress(own, { undo: { configured: true } });
    await world.clock.run(continueStep('change', world.inputs('w1'), note, run.ctx, run.deps));
    assert.deepEqual(await madeBy(becomeReady), ['w2', 'w2']);
  });

  it('do not start on a next node that is not Ready', async () => {
    world.ready('w2', false);
    assert.deepEqual(await madeBy(becomeReady), ['w1', 'w1', 'w1']);
  });

  it('do not fail the join if the API refuses them', async () => {
    world.kubernetes.onWrite = (line) => {
      if (line.endsWith('/jobs')) throw new KubernetesError(500, '', 'etcd is busy', line);
    };
    await becomeReady();
    world.kubernetes.onWrite = () => undefined;
    assert.deepEqual(await madeBy(() => step(join, 'turn', 'w1')), ['w1', 'w1', 'w1']);
  });
});
