import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { type LifecycleStep } from '../../../operations/src/runtime/contract/contract';
import { changeInPlace, changeKubernetes } from '../support/inPlace';
import { expectStepError } from '../support/expectStepError';
import { addressOf, RELEASE, World, type Run } from '../support/world';

const REFUSED = 'connection refused';
const POD = '/api/v1/namespaces/kube-system/pods';

describe('the API server of a control plane', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    world.set({ nodeReadyTimeout: 60, healthTimeout: 30 });
    world.talos.vip = addressOf('c1');
    run = world.run('run-1');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const take = (step: LifecycleStep, node = 'c1') =>
    world.clock.run(leave(step, world.inputs(node), run.ctx, run.deps));
  const rejoin = (step: LifecycleStep) => world.clock.run(join(step, world.inputs('c1'), run.ctx, run.deps));
  const fault = () => world.lease()?.metadata.annotations['prox-ops.io/fault'];
  const verbs = () => world.talos.writes.map((line) => line.split(' ')[0]);

  /** So many restarts of a kubelet do not move the VIP. */
  function ignoreRestarts(count: number): void {
    const { vip } = world.simulated.machines.controlPlanes;
    const resign = vip.resign.bind(vip);
    vip.resign = (node) => void (count-- <= 0 && resign(node));
  }

  describe('before a node leaves', () => {
    for (const node of ['c1', 'w1'])
      it(`must be ready on all other control planes (${node})`, async () => {
        world.machine('c3').apiTrouble = REFUSED;
        await expectStepError(take('turn', node), /API server of c3: connection refused/, /lease was released/);
      });

    it('is checked again before the member leaves etcd', async () => {
      await take('turn');
      world.machine('c3').apiTrouble = REFUSED;
      await expectStepError(take('etcd'), /other API servers.*c3/);
      assert.deepEqual(world.talos.writes, []);
    });

    it('may be broken on the node itself', async () => {
      world.machine('c1').apiTrouble = REFUSED;
      await take('gate');
      assert.equal(world.machine('c1').member, undefined);
    });

    it('gives up the VIP, and stops while it still has etcd', async () => {
      world.staticPods('c1');
      world.kubernetes.at(`${POD}/kube-apiserver-c1`).status.containerStatuses = [{ containerID: 'containerd://ab12' }];
      await take('etcd');
      assert.deepEqual(verbs(), ['restart', 'forfeit', 'stop', 'leave']);
      assert.equal(world.talos.writes[2], 'stop kube-system/kube-apiserver-c1:kube-apiserver:ab12');
      assert.equal(world.talos.vip, addressOf('c2'));
    });

    it('restarts the kubelet again if the VIP stays', async () => {
      ignoreRestarts(1);
      await take('etcd');
      assert.deepEqual(verbs().slice(0, 3), ['restart', 'restart', 'forfeit']);
    });

    it('reports a VIP that does not move, and leaves', async () => {
      ignoreRestarts(Infinity);
      await take('etcd');
      assert.match(world.log, /it keeps the VIP[^]*left etcd/);
    });

    it('does not ask a node that has left for the state of etcd', async () => {
      const status = world.talos.etcdStatus.bind(world.talos);
      const late: string[] = [];
      world.talos.etcdStatus = (address) => {
        if (!world.talos.machine(address).member) late.push(address);
        return status(address);
      };
      await take('gate');
      assert.deepEqual(late, []);
    });
  });

  describe('when its node joins', () => {
    beforeEach(() => world.opened('c1', run));

    it("must answer at the node's own address, although its pod is Ready", async () => {
      world.machine('c1').apiTrouble = REFUSED;
      await expectStepError(rejoin('etcd'), /its API server is not ready \(connection refused\)/);
      assert.match(fault() ?? '', /its API server/);
    });

    it('is not at fault if another one fails, too', async () => {
      for (const node of ['c1', 'c2']) world.machine(node).apiTrouble = REFUSED;
      await expectStepError(rejoin('etcd'));
      assert.equal(fault(), undefined);
    });

    it('needs the other static pods', async () => {
      world.kubernetes.remove(`${POD}/kube-scheduler-c1`);
      await expectStepError(rejoin('etcd'), /kube-scheduler has not started/);
    });

    it('does not count a pod with older settings', async () => {
      world.machine('c1').configVersion = '2';
      world.clock.after(20_000, () => world.staticPods('c1', '2'));
      await rejoin('etcd');
      assert.ok(world.clock.elapsed() >= 20_000);
    });

    for (const startsAt of [20_000, 21_000])
      it(`is noticed as soon as its pods have started (after ${startsAt} ms)`, async () => {
        world.machine('c1').configVersion = '2';
        const began = world.clock.elapsed();
        world.clock.after(startsAt, () => world.staticPods('c1', '2'));
        await rejoin('etcd');
        assert.ok(world.clock.elapsed() - began < startsAt + 500);
      });

    it('fails the health gate if it crashes later', async () => {
      world.machine('c1').apiTrouble = REFUSED;
      await expectStepError(rejoin('turn'), /API server of c1/, /API is not ready at the VIP/);
      assert.equal(fault(), 'API server of c1: connection refused');
    });
  });

  it('gives up the VIP before a Kubernetes update restarts it', async () => {
    const apply = () => Promise.reject(new Error(`the VIP is at ${world.talos.vip}`));
    const { why } = await world.clock.run(changeKubernetes(world.inputs('c1'), { part: 'control plane', apply }, run));
    assert.equal(why, 'the VIP is at 10.0.0.2');
  });

  it('makes an upgrade in place roll back if it does not start', async () => {
    world.talos.onUpgrade = (machine, version) => {
      machine.apiTrouble = version === RELEASE.talos ? undefined : REFUSED;
    };
    const inputs = { ...world.inputs('c1'), release: { ...RELEASE, talos: 'v1.13.1' } };
    const change = { kind: 'upgrade', image: 'v1.13.1', previous: { image: RELEASE.talos, release: RELEASE } } as const;
    assert.equal((await world.clock.run(changeInPlace(inputs, change, run))).outcome, 'rolled back');
    assert.deepEqual(verbs(), ['pull', 'restart', 'forfeit', 'upgrade', 'forfeit', 'upgrade']);
  });
});
