import assert from 'node:assert/strict';
import { TalosError } from '../../../operations/src/clients/talos';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { removeNode } from '../../../operations/src/lifecycle/steps';
import { diffIdentity, diffStep } from '../../../operations/src/lifecycle/diff';
import { awaitNewMachine } from '../../../operations/src/node/ownMachine';
import type { LifecycleInputs } from '../../../operations/src/runtime/contract/contract';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

describe('a node without a VM', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
    world.proxmox.vm = () => assert.fail('Proxmox was asked');
  });

  const metal = (name: string): LifecycleInputs =>
    world.inputs(name, { metal: true, keepsDataDisk: true, vmId: 0, host: '' });
  const leaveForGood = (step: 'turn' | 'gate', name: string): Promise<void> =>
    world.clock.run(leave(step, metal(name), { ...run.ctx, change: { action: 'remove' } }, run.deps));
  const forget = (name: string): Promise<void> => world.clock.run(removeNode(metal(name), run.ctx, run.deps));

  describe('that is removed', () => {
    it('leaves etcd and Kubernetes, and its machine is neither rebooted nor shut down', async () => {
      await leaveForGood('gate', 'c1');
      await forget('c1');
      assert.equal(world.machine('c1').member, undefined);
      assert.equal(world.node('c1'), undefined);
      assert.doesNotMatch(world.talos.writes.join(), /reboot|shutdown|reset/);
      assert.match(world.log, /left to do: .*talosctl .* reset/);
    });

    it('leaves LINSTOR after its Kubernetes node, whose deletion stops its satellite', async () => {
      await leaveForGood('gate', 'w1');
      world.clock.after(12_000, () => {
        if (!world.node('w1')) world.linstor.find('w1').connection_status = 'OFFLINE';
      });
      await forget('w1');
      assert.equal(world.linstor.writes.at(-1), 'lose w1');
    });

    it('stays in Kubernetes while LINSTOR has a replica on it', async () => {
      world.linstor.replica('pvc-1', 'w1');
      await expectStepError(forget('w1'), /LINSTOR node w1 still has a replica/);
      assert.ok(world.node('w1'));
    });

    it('does not take the last copy of a volume out of the cluster', async () => {
      const onNode = { key: 'kubernetes.io/hostname', operator: 'In', values: ['w1'] };
      world.kubernetes.put('/api/v1/persistentvolumes/photos', {
        metadata: { name: 'photos' },
        spec: {
          local: { path: '/var/mnt/photos' },
          claimRef: { namespace: 'media', name: 'photos' },
          nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onNode] }] } },
        },
        status: { phase: 'Bound' },
      });
      await expectStepError(leaveForGood('turn', 'w1'), /would be lost with the disks of w1/, /photos/);
    });
  });

  describe('in an update', () => {
    const processes = { endWithEngine: () => undefined, engineDestroys: () => false };

    it('is not refused in a destroy, whose engine makes the release of all nodes unknown', () => {
      const destroying = { ...processes, engineDestroys: () => true };
      for (const olds of [metal('w1'), metal('w2')]) {
        const news = { ...olds, release: { talos: '', kubernetes: '', schematic: '' } };
        const env = { PROX_OPS_TEARDOWN: olds.access.clusterName };
        assert.deepEqual(diffStep('turn', olds, news, destroying, env).replaces, []);
      }
    });

    it('gets another release only from a run that has installed it', () => {
      const olds = metal('w1');
      const news = { ...olds, release: { ...olds.release, talos: 'v1.99.0' } };
      assert.throws(() => diffStep('gate', olds, news, processes, {}), /w1 has no VM.*prox-ops roll$/);
      const installed = runEnvironment({ nodes: { w1: { change: { action: 'upgrade' } } } });
      const { changes, replaces } = diffStep('gate', olds, news, processes, installed);
      assert.deepEqual([changes, replaces], [true, []]);
    });

    it('keeps its address, and neither becomes a VM nor takes the place of one', () => {
      const [own, vm] = [metal('w1'), world.inputs('w1')].map((inputs) => ({ ...inputs, macs: [] }));
      assert.ok(own && vm);
      const moved = { ...own, node: { ...own.node, address: '192.0.2.99' } };
      assert.throws(() => diffStep('gate', own, moved, processes, {}), /w1 cannot get another address/);
      assert.throws(() => diffIdentity(own, vm, processes), /w1 cannot become a VM/);
      assert.throws(() => diffIdentity(vm, own, processes), /w1 cannot become a machine without a VM/);
    });
  });

  it('is not configured if another machine has its address, or none answers', async () => {
    const wait = (systemUuid: () => Promise<string>): Promise<void> =>
      world.clock.run(
        awaitNewMachine(metal('w1').node, { systemUuid, specs: () => Promise.resolve([]) }, 60, world.clock),
      );
    await wait(() => Promise.resolve(metal('w1').node.uuid));
    await assert.rejects(
      wait(() => Promise.resolve('other')),
      /has the UUID other/,
    );
    await assert.rejects(
      wait(() => Promise.reject(new TalosError('unreachable', 'refused'))),
      /no machine in maintenance mode/,
    );
  });
});
