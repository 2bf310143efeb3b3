import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { type LifecycleStep } from '../../../operations/src/runtime/contract/contract';
import { of, STARTING } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

const NODE = '/api/v1/nodes/w1';
const REQUESTS = '/apis/certificates.k8s.io/v1/certificatesigningrequests';
const UNINITIALIZED = { key: 'node.cloudprovider.kubernetes.io/uninitialized', effect: 'NoSchedule' };

describe('a node that is Ready again', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    world.withoutLinstor = true;
    world.set({ healthTimeout: 60, healthTries: 1 });
    run = world.run('run');
  });

  const joins = async (...steps: LifecycleStep[]) => {
    for (const step of steps) await world.clock.run(join(step, world.inputs('w1'), run.ctx, run.deps));
  };
  const drains = () => world.clock.run(leave('drain', world.inputs('w1'), run.ctx, run.deps));
  const reboots = async () => {
    await drains();
    world.machine('w1').vm.bootId = world.kubernetes.at(NODE).status.nodeInfo.bootID = 'next';
  };
  const returns = () => joins('gate', 'drain', 'turn');
  const noted = (key: string) => world.lease()?.metadata.annotations[`prox-ops.io/${key}`];
  const isCordoned = () => world.node('w1').spec?.unschedulable === true;

  describe('and its network plugins', () => {
    const daemon =
      (name: string, path: string) =>
      (status: object, node = 'w1') =>
        world.pod(`${name}-${node}`, node, {
          metadata: of('DaemonSet', name),
          spec: { volumes: [{ hostPath: { path } }] },
          status,
        });
    const multus = daemon('multus', '/etc/cni/net.d');
    const since = (startedAt: string) => ({ containerStatuses: [{ name: 'main', state: { running: { startedAt } } }] });

    for (const [title, status] of Object.entries({
      'is starting': STARTING,
      'has the status of the old machine': since('old'),
    }))
      it(`stays cordoned while the pod of a plugin ${title}`, async () => {
        multus(since('old'));
        await reboots();
        multus(status);
        let wasCordoned = false;
        world.clock.after(30_000, () => {
          wasCordoned = isCordoned();
          multus(since('new'));
        });
        await joins('gate', 'drain');
        assert.deepEqual([wasCordoned, isCordoned()], [true, false]);
      });

    it('is at fault if a plugin never runs, until that is accepted', async () => {
      multus({});
      await reboots();
      multus(STARTING);
      await expectStepError(returns(), /network plugin .*multus/, /acceptMissing=default\/multus/);
      assert.ok(isCordoned());
      assert.match(noted('fault') ?? '', /multus/);
      world.set({ acceptMissing: ['default/multus'] });
      await returns();
      assert.equal(noted('node'), undefined);
    });

    it('waits for the plugins of the other nodes if it was dead', async () => {
      multus({}, 'w2');
      multus(STARTING);
      world.ready('w1', false);
      await reboots();
      world.ready('w1', true);
      await expectStepError(joins('gate'), /multus/);
    });

    it('is uncordoned without another DaemonSet, and without a plugin that was broken before', async () => {
      const logs = daemon('logs', '/var/log');
      logs({});
      multus({}, 'w2');
      multus(STARTING);
      await reboots();
      logs(STARTING);
      await joins('gate', 'drain');
      assert.ok(!isCordoned());
    });

    it('is cordoned again if its Node was deleted meanwhile', async () => {
      await reboots();
      world.kubernetes.put(NODE, { metadata: { uid: 'new' }, spec: {}, status: world.kubernetes.at(NODE).status });
      await joins('gate');
      assert.ok(isCordoned());
      await joins('drain');
      assert.ok(!isCordoned());
    });
  });

  describe('and its taints', () => {
    const taint = (taints: object[], annotations = {}) => {
      const node = world.kubernetes.at(NODE);
      node.spec = { ...node.spec, taints };
      node.metadata.annotations = { ...node.metadata.annotations, ...annotations };
    };

    it('is at fault if a new taint stays, until that is accepted', async () => {
      await reboots();
      taint([UNINITIALIZED]);
      await expectStepError(returns(), /new taint node.cloudprovider/, /acceptMissing=w1:node.cloudprovider/);
      assert.match(noted('fault') ?? '', /uninitialized:NoSchedule/);
      world.set({ acceptMissing: [`w1:${UNINITIALIZED.key}`] });
      await returns();
      assert.equal(noted('node'), undefined);
    });

    it('is back when a controller has removed the taint', async () => {
      await reboots();
      taint([UNINITIALIZED]);
      world.clock.after(40_000, () => taint([]));
      await returns();
      assert.ok(world.clock.elapsed() >= 40_000);
    });

    it('may have its old taints, those of the stack file, and preferences', async () => {
      const old = { key: 'edge', effect: 'NoSchedule' };
      taint([old]);
      await reboots();
      const added = [
        { key: 'gpu', effect: 'NoSchedule' },
        { key: 'slow', effect: 'PreferNoSchedule' },
      ];
      taint([old, ...added], { 'prox-ops.io/owned-taints': '["gpu"]' });
      await returns();
      assert.equal(noted('node'), undefined);
    });

    it('is restored with any taint if its machine is unchanged', async () => {
      await drains();
      taint([UNINITIALIZED]);
      await joins('drain', 'turn');
      assert.equal(noted('node'), undefined);
    });
  });

  describe('and its serving certificate', () => {
    const request = (name: string, status = {}, node = 'w1') =>
      world.kubernetes.put(`${REQUESTS}/${name}`, {
        metadata: { creationTimestamp: new Date(world.clock.now()).toISOString() },
        spec: { signerName: 'kubernetes.io/kubelet-serving', username: `system:node:${node}` },
        status,
      });

    for (const [title, status, why] of [
      ['open', {}, /kubectl certificate approve csr-new/],
      ['denied', { conditions: [{ type: 'Denied', status: 'True', message: 'unknown address' }] }, /unknown address/],
    ] as const)
      it(`stops the rollout while the request is ${title}, and is not rolled back for it`, async () => {
        request('csr-old', { certificate: 'issued' });
        await reboots();
        await world.clock.pass(60_000);
        request('csr-new', status);
        await expectStepError(returns(), /no serving certificate/, why, /acceptMissing=w1:serving-certificate/);
        assert.equal(noted('fault'), undefined);
        await world.clock.pass(60_000);
        request('csr-again', { certificate: 'issued' });
        request('csr-other', {}, 'w2');
        await returns();
        assert.equal(noted('node'), undefined);
      });

    it('needs none if the old machine had none', async () => {
      request('csr-old');
      await reboots();
      request('csr-new');
      await returns();
      assert.equal(noted('node'), undefined);
    });
  });
});
