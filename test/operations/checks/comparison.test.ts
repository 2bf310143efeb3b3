import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { of } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

const QUORUM = { key: 'drbd.linbit.com/lost-quorum', effect: 'NoSchedule' };

describe('the health gate compares the cluster with the baseline of the run', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    world.withoutLinstor = true;
    run = world.run('run');
  });

  const node = (name: string) => world.kubernetes.at(`/api/v1/nodes/${name}`);
  const taint = (name: string, ...taints: object[]) => (node(name).spec = { ...node(name).spec, taints });
  const condition = (name: string, type: string, status: string) =>
    (node(name).status.conditions = [node(name).status.conditions[0], { type, status }]);
  const noted = (key: string) => world.lease()?.metadata.annotations[`prox-ops.io/${key}`];
  const elects = () => void world.simulated.machines.etcd.term++;
  const every = (seconds: number, act: () => void): void =>
    void world.clock.after(seconds * 1000, () => (act(), every(seconds, act)));

  const leaves = (name: string) =>
    world.clock.run(leave('turn', world.inputs(name), { ...run.ctx, change: { action: 'reboot' } }, run.deps));
  const reboots = async (name: string) => {
    await leaves(name);
    world.machine(name).vm.bootId = node(name).status.nodeInfo.bootID = 'next';
  };
  /** @returns the seconds that it has taken. */
  const returns = async (name: string, seconds = 30) => {
    const began = world.clock.elapsed();
    await world.clock.run(join('turn', world.inputs(name), { ...run.ctx, watch: { seconds } }, run.deps));
    assert.equal(noted('node'), undefined);
    return (world.clock.elapsed() - began) / 1000;
  };
  /** @returns a function that restarts the pod. */
  const systemPod = (name: string, on: string, waiting?: object) => {
    const path = `/api/v1/namespaces/kube-system/pods/${name}-${on}`;
    world.kubernetes.put(path, {
      metadata: { ...of('DaemonSet', name), namespace: 'kube-system' },
      spec: { nodeName: on },
      status: {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: 'True' }],
        containerStatuses: [{ name, restartCount: 7, state: { waiting } }],
      },
    });
    return () => void world.kubernetes.at(path).status.containerStatuses[0].restartCount++;
  };

  describe('for taints and conditions', () => {
    it('stops at a new taint of another node, also in the next run, and does not blame the changed one', async () => {
      await reboots('w1');
      taint('w2', QUORUM);
      await expectStepError(returns('w1'), /w2 has the new taint drbd.linbit.com\/lost-quorum/);
      assert.equal(noted('fault'), undefined);
      world.proofs.set('run', true);
      run = world.run('next');
      await expectStepError(returns('w1'), /acceptMissing=w2:drbd.linbit.com\/lost-quorum/);
      world.set({ acceptMissing: [`w2:${QUORUM.key}`] });
      await returns('w1');
    });

    it('does not blame the changed node for a taint that others have got, too', async () => {
      await reboots('w1');
      for (const name of ['w1', 'w3']) taint(name, QUORUM);
      await expectStepError(returns('w1'), /w1 has the new taint.*w3 has the new taint/);
      assert.equal(noted('fault'), undefined);
    });

    it('stops before the next node at a condition that appears between two nodes', async () => {
      await reboots('w1');
      await returns('w1');
      condition('w3', 'ReadonlyFilesystem', 'True');
      await expectStepError(leaves('w2'), /w3 has the new condition ReadonlyFilesystem=True/, /=w3:ReadonlyFilesystem/);
      assert.equal(noted('node'), undefined);
      run = world.run('next');
      await leaves('w2');
    });

    it('ignores old ones, good conditions and nodes that have joined since', async () => {
      taint('w2', QUORUM);
      condition('w2', 'KernelDeadlock', 'True');
      await reboots('w1');
      condition('w3', 'StorageReady', 'True');
      world.addWorker('w4');
      taint('w4', QUORUM);
      assert.ok((await returns('w1')) < 40);
      await leaves('w3');
    });

    it('resumes a lease in which only the node has a list of taints', async () => {
      const old = { key: 'edge', effect: 'NoSchedule' };
      await reboots('w1');
      const { annotations } = world.lease()!.metadata;
      const served = JSON.parse(noted('served')!);
      served.machine.taints = ['edge:NoSchedule'];
      annotations['prox-ops.io/served'] = JSON.stringify(served);
      delete annotations['prox-ops.io/baseline'];
      taint('w1', old, QUORUM);
      taint('w2', old);
      const { message } = await expectStepError(returns('w1'), /w1 has the new taint drbd/);
      assert.doesNotMatch(message, /edge/);
      taint('w1', old);
      await returns('w1');
      await leaves('w2');
    });
  });

  describe('for the boots of finished nodes', () => {
    const crashes = (name: string) => (world.machine(name).vm.bootId = node(name).status.nodeInfo.bootID = 'crashed');

    beforeEach(async () => {
      await reboots('w1');
      await returns('w1');
    });

    it('finishes the node in progress, stops before the next, and continues in the next run', async () => {
      await reboots('w2');
      crashes('w1');
      await returns('w2');
      await expectStepError(leaves('w3'), /w1 has rebooted since this run changed it/, /health w1\nThen run the same/);
      assert.equal(noted('node'), undefined);
      run = world.run('next');
      await leaves('w3');
    });

    it('ignores a node that the run has not changed, and one that is accepted as missing', async () => {
      for (const name of ['w1', 'w3']) crashes(name);
      world.set({ acceptMissing: ['node/w1'] });
      await leaves('w2');
    });

    it('ignores a second reboot that the run asks for', async () => {
      await leaves('w1');
      crashes('w1');
      await returns('w1');
      await leaves('w2');
    });

    it('resumes a run after a power cut', async () => {
      await reboots('w2');
      for (const name of ['w1', 'w2']) crashes(name);
      world.proofs.set('run', true);
      run = world.run('next');
      await returns('w2');
      await leaves('w3');
    });

    it('does not stop the repair of a broken node', async () => {
      crashes('w1');
      condition('w2', 'Ready', 'Unknown').shift();
      await leaves('w2');
    });

    it('reads a baseline without boots', async () => {
      const { annotations } = world.lease()!.metadata;
      annotations['prox-ops.io/baseline'] = JSON.stringify({ ...JSON.parse(noted('baseline')!), boots: undefined });
      crashes('w1');
      await leaves('w2');
    });
  });

  describe('for the elections of etcd', () => {
    for (const [name, seconds] of [
      ['c2', 15],
      ['w1', 25],
    ] as const)
      it(`stops after ${name} at one every ${seconds} s, until that is accepted`, async () => {
        await reboots(name);
        every(seconds, elects);
        await expectStepError(returns(name), /etcd has held \d+ unplanned elections/, /acceptMissing=etcd:elections/);
        assert.equal(noted('fault'), undefined);
        world.set({ acceptMissing: ['etcd:elections'] });
        await returns(name);
      });

    it('stops before the next node, if no node is watched', async () => {
      await reboots('c1');
      await returns('c1', 0);
      every(40, elects);
      await world.clock.pass(45_000);
      await expectStepError(leaves('c2'), /unplanned elections/);
    });

    it('does not wait for those that the change of a control plane causes', async () => {
      for (const name of ['c1', 'c2']) {
        await reboots(name);
        for (let times = 0; times < 3; times++) elects();
        assert.ok((await returns(name)) < 40);
      }
      assert.doesNotMatch(world.log, /election/);
    });

    it('continues after a stray one during each change', async () => {
      for (const name of ['c1', 'w1', 'w2', 'w3']) {
        await reboots(name);
        world.clock.after(10_000, elects);
        assert.ok((await returns(name)) < 130);
      }
    });
  });

  describe('for the restarts of system pods', () => {
    it('stops at one that keeps restarting on another node, although it is always Ready', async () => {
      const restarts = systemPod('agent', 'w3');
      await reboots('w1');
      every(12, restarts);
      await expectStepError(returns('w1'), /kube-system\/agent-w3 has restarted \d+ times/, /=kube-system\/agent/);
      assert.equal(noted('fault'), undefined);
    });

    it('does not wait for a single one, nor for those of the changed node or of a missing API', async () => {
      const [own, other] = [systemPod('agent', 'w1'), systemPod('agent', 'w3')];
      await reboots('w1');
      for (const restarts of [own, own, own, other]) restarts();
      assert.ok((await returns('w1')) < 40);
      await reboots('c1');
      for (const restarts of [own, own, other, other]) restarts();
      assert.ok((await returns('c1')) < 40);
    });

    it('ignores one that crashed before the run', async () => {
      every(10, systemPod('metrics', 'w3', { reason: 'CrashLoopBackOff' }));
      await reboots('w1');
      assert.ok((await returns('w1')) < 40);
    });
  });
});
