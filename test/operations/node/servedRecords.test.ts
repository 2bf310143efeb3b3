import assert from 'node:assert/strict';
import { join, removeNode } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { deploy, NO_NODE, of, PODS, STARTING } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

const SHOP = '/apis/apps/v1/namespaces/default/deployments/shop';
const GPU = 'gpu.intel.com/i915';

describe('what a node served (I10)', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    world.withoutLinstor = true;
    world.set({ healthTimeout: 60, healthTries: 1 });
    run = world.run('run');
    deploy(world, 'Deployment', 'shop', ['w1', 'w2']);
  });

  const begin = (node = 'w1') => world.clock.run(leave('turn', world.inputs(node), run.ctx, run.deps));
  const finish = (node = 'w1') => world.clock.run(join('turn', world.inputs(node), run.ctx, run.deps));
  const noted = (key: string) => world.lease()?.metadata.annotations[`prox-ops.io/${key}`];
  const finishes = async (node = 'w1') => {
    await finish(node);
    assert.equal(noted('node'), undefined);
  };
  const nextRun = () => {
    world.proofs.set(run.ctx.runId!, true);
    run = world.run(`${run.ctx.runId}+`);
  };
  const shop = (status: object) => world.pod('shop-0', 'w3', { metadata: of('Deployment', 'shop'), status });
  const w1 = () => world.kubernetes.at('/api/v1/nodes/w1').status;
  const container = (state: object) => ({
    containerStatuses: [{ name: 'x', restartCount: 90, state, lastState: { terminated: { exitCode: 1 } } }],
  });
  const justRestarted = () => container({ running: { startedAt: new Date(world.clock.now()).toISOString() } });
  const backOff = { conditions: [], ...container({ waiting: { reason: 'CrashLoopBackOff' } }) };

  const damages: [string, () => void, RegExp][] = [
    ['cannot mount its volume', () => shop(STARTING), /shop-0 on w3: Pending/],
    ['finds no node', () => shop(NO_NODE), /0\/6 nodes are available/],
    ['runs and is not Ready', () => shop({ conditions: [] }), /shop-0 on w3: not Ready/],
    ['is not created', () => world.kubernetes.remove(`${PODS}/shop-0`), /has not replaced/],
    ['was rejected by its kubelet', () => shop({ phase: 'Failed' }), /has not replaced/],
  ];
  for (const [title, damage, why] of damages)
    it(`keeps the lease if a successor ${title}`, async () => {
      await begin();
      damage();
      await expectStepError(finish(), /default\/shop has 1 of 2/, why, /acceptMissing=default\/shop/);
      assert.deepEqual([noted('node'), noted('fault')], ['w1', undefined]);
    });

  describe('if its controller cannot create a pod', () => {
    const message = 'failed calling webhook "policy": Post "https://policy/validate?token=hunter2": timeout';
    const warn = (kind: string, name: string, text = message) =>
      world.kubernetes.put(`/api/v1/namespaces/default/events/${name}.1`, {
        type: 'Warning',
        reason: 'FailedCreate',
        message: text,
        involvedObject: { kind, name, namespace: 'default' },
      });
    const fails = async (pod: string, quote: RegExp) => {
      await begin();
      world.kubernetes.remove(`${PODS}/${pod}`);
      const error = await expectStepError(finish(), quote);
      assert.doesNotMatch(error.message, /hunter2|rollback|another workload/);
    };

    it('quotes the condition without a secret, and offers no rollback', async () => {
      const conditions = [{ type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message }];
      world.kubernetes.at(SHOP).status = { conditions };
      await fails('shop-0', /Deployment default\/shop reports FailedCreate: failed calling webhook/);
    });

    it('quotes the event of its ReplicaSet', async () => {
      warn('ReplicaSet', 'shop-6d5f7');
      warn('ReplicaSet', 'shop-search-6d5f7', 'another workload');
      await fails('shop-0', /Deployment default\/shop reports FailedCreate: failed calling webhook/);
    });

    it('quotes the event of a StatefulSet', async () => {
      deploy(world, 'StatefulSet', 'queue', ['w1']);
      warn('StatefulSet', 'queue', 'exceeded quota: memory');
      await fails('queue-0', /StatefulSet default\/queue reports FailedCreate: exceeded quota/);
    });
  });

  it('is not back while it is Ready only between crashes', async () => {
    await begin();
    shop(justRestarted());
    world.clock.after(10_000, () => shop(backOff));
    await expectStepError(finish(), /CrashLoopBackOff/);
  });

  it('is still expected by a resumed run, until it is accepted', async () => {
    await begin();
    shop(backOff);
    nextRun();
    await begin();
    world.set({ acceptMissing: ['default/other'] });
    await expectStepError(finish(), /shop has 1 of 2/);
    world.set({ acceptMissing: ['default/shop'] });
    await finishes();
  });

  for (const [title, edit] of Object.entries({
    'scaled down': (): void => void (world.kubernetes.at(SHOP).spec.replicas = 1),
    deleted: () => world.kubernetes.remove(SHOP),
  }))
    it(`is not expected once it is ${title}`, async () => {
      await begin();
      world.kubernetes.remove(`${PODS}/shop-0`);
      edit();
      await finishes();
    });

  it('does not include what was failing before, at whatever moment it was seen', async () => {
    const exited = { conditions: [], ...container({ terminated: { exitCode: 1 } }) };
    for (const [name, status] of Object.entries({ a: exited, b: justRestarted(), c: backOff }))
      world.pod(name, 'w1', { metadata: of('StatefulSet', name), status });
    await begin();
    for (const name of ['a', 'b', 'c']) world.pod(name, 'w2', { metadata: of('StatefulSet', name), status: backOff });
    world.pod('left-over', 'w2', { status: { ...backOff, phase: 'Failed' } });
    world.pod('nightly', 'w2', { metadata: of('Job', 'nightly-29000001'), status: backOff });
    await finishes();
  });

  it('includes devices, CSI drivers and DaemonSets, whose loss is the fault of the node', async () => {
    const drivers = (node: string, names: string[]) =>
      world.kubernetes.put(`/apis/storage.k8s.io/v1/csinodes/${node}`, {
        spec: { drivers: names.map((name) => ({ name })) },
      });
    const metadata = of('DaemonSet', 'speaker');
    w1().allocatable = { [GPU]: '1', cpu: '8' };
    drivers('w1', ['nfs', 'uninstalled']);
    drivers('w2', ['nfs']);
    world.pod('speaker', 'w1', { metadata });
    await begin();
    w1().allocatable = { [GPU]: '0', cpu: '4' };
    drivers('w1', []);
    world.pod('speaker', 'w1', { metadata, status: STARTING });
    await expectStepError(finish(), /rollback w1\n.*acceptMissing=w1:gpu.intel.com\/i915,w1:nfs,default\/speaker$/);
    assert.match(noted('fault') ?? '', /^w1 offers 0 of 1 gpu.*; CSI driver nfs .*; DaemonSet default\/speaker/);
  });

  it('includes every instance of a CloudNativePG database, also if its status is out of date', async () => {
    const metadata = of('Cluster', 'pg', { 'cnpg.io/cluster': 'pg' });
    const status = { readyInstances: 2, instanceNames: ['pg-1', 'pg-2'] };
    const path = '/apis/postgresql.cnpg.io/v1/namespaces/default/clusters/pg';
    world.kubernetes.put(path, { metadata: { namespace: 'default' }, spec: { instances: 2 }, status });
    for (const n of [1, 2]) world.pod(`pg-${n}`, `w${n}`, { metadata });
    await begin();
    world.kubernetes.remove(`${PODS}/pg-1`);
    await expectStepError(finish(), /Cluster default\/pg has 1 of 2/);
    world.pod('pg-1', 'w1', { metadata });
    await finishes();
  });

  it('is not needed to finish a node whose lease is from an earlier release', async () => {
    await begin();
    delete world.lease()?.metadata.annotations['prox-ops.io/served'];
    nextRun();
    await finishes();
  });

  it('is checked for a whole batch by its last member', async () => {
    run.ctx.batch = ['w1', 'w3'];
    await begin();
    shop(NO_NODE);
    await begin('w3');
    await finish();
    await expectStepError(finish('w3'), /shop has 1 of 2/);
    shop({});
    await finishes('w3');
  });

  it('holds up the node after a removed one', async () => {
    await begin();
    shop(STARTING);
    world.proxmox.vms.delete(world.inputs('w1').node.vmId);
    await world.clock.run(removeNode(world.inputs('w1'), run.ctx, run.deps));
    nextRun();
    await expectStepError(begin('w2'), /shop has 1 of 2/);
  });

  describe('and that fails after the checks have passed', () => {
    beforeEach(async () => {
      await begin();
      await finish();
      shop(backOff);
    });

    it('stops the next node, also in later runs, but not the repair of the node that served it', async () => {
      await expectStepError(begin('w2'), /earlier nodes.*CrashLoopBackOff/, /lease was released/);
      nextRun();
      await expectStepError(begin('w2'), /shop has 1 of 2/);
      await begin();
      await finishes();
      await expectStepError(begin('w2'), /shop has 1 of 2/);
    });

    it('lets the next node continue when it is back, without an excuse for it', async () => {
      world.clock.after(20_000, () => shop({}));
      await begin('w2');
      assert.doesNotMatch(noted('before') ?? '', /shop/);
    });

    it('stops another run that continues the same upgrade', async () => {
      w1().nodeInfo.kubeletVersion = 'v1.37.0';
      nextRun();
      await expectStepError(begin('w2'), /shop has 1 of 2/);
    });

    it('does not stop an unrelated run', async () => {
      nextRun();
      await begin('w2');
      await finishes('w2');
    });

    it('does not stop the replacement of a broken node', async () => {
      world.ready('w3', false);
      await begin('w3');
      assert.equal(noted('node'), 'w3');
    });
  });

  const term = { matchFields: [{ key: 'metadata.name', operator: 'In', values: ['w1'] }] };
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } } };
  for (const [title, damage] of Object.entries({
    'finds no room': { spec: { nodeName: undefined, affinity }, status: NO_NODE },
    'is rejected by the kubelet': { status: { phase: 'Failed' } },
  }))
    it(`is not back if the pod of a DaemonSet ${title}`, async () => {
      const metadata = of('DaemonSet', 'speaker');
      world.pod('speaker', 'w1', { metadata });
      await begin();
      world.pod('speaker', 'w1', { metadata, ...damage });
      await expectStepError(finish(), /DaemonSet default\/speaker is not back/);
    });

  const revision = (label: string, hash: string, status = {}) =>
    world.pod('wiki', 'w1', { metadata: of('ReplicaSet', `wiki-${hash}`, { [label]: hash }), status });

  it('follows an Argo Rollout to its next revision', async () => {
    revision('rollouts-pod-template-hash', 'a');
    await begin();
    revision('rollouts-pod-template-hash', 'b', STARTING);
    await expectStepError(finish(), /Rollout default\/wiki has 0 of 1/);
    world.kubernetes.put('/apis/argoproj.io/v1alpha1/namespaces/default/rollouts/wiki', {
      metadata: { namespace: 'default' },
    });
    world.kubernetes.remove(`${PODS}/wiki`);
    await expectStepError(finish(), /has not replaced/);
  });

  it('does not include a broken Deployment that is updated meanwhile', async () => {
    revision('pod-template-hash', 'a', backOff);
    await begin();
    revision('pod-template-hash', 'b', backOff);
    await finishes();
  });

  it('reads a baseline that names the ReplicaSet, as earlier releases stored it', async () => {
    revision('pod-template-hash', 'a', backOff);
    await begin();
    assert.ok(noted('before'));
    delete world.lease()!.metadata.annotations['prox-ops.io/version'];
    world.lease()!.metadata.annotations['prox-ops.io/before'] = '{"pods default ReplicaSet/wiki-a":1}';
    await finishes();
  });
});
