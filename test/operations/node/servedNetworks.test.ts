import assert from 'node:assert/strict';
import { gpuCheck } from '../../../operations/src/checks/gpu';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { LivedIn } from '../storage/livedIn';
import { deploy, of } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import type { Run, World } from '../support/world';

describe('the networks and claimed devices that a node served', () => {
  let cluster: LivedIn;
  let world: World;
  let run: Run;

  beforeEach(() => {
    cluster = new LivedIn();
    ({ world } = cluster);
    world.withoutLinstor = true;
    world.set({ healthTimeout: 60, healthTries: 1 });
    run = world.run('run');
  });

  const begin = () => world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
  const finish = () => world.clock.run(join('turn', world.inputs('w1'), run.ctx, run.deps));
  const noted = (key: string) => world.lease()?.metadata.annotations[`prox-ops.io/${key}`];
  const finishes = async () => {
    await finish();
    assert.equal(noted('node'), undefined);
  };

  describe('with Multus', () => {
    const links = (...names: string[]) =>
      Object.assign(world.talos, { links: () => Promise.resolve(names.map((name) => ({ name }))) });
    const attachment = (name: string, master: string) =>
      cluster.put('/apis/k8s.cni.cncf.io/v1', 'network-attachment-definitions', name, {
        spec: { config: JSON.stringify({ type: 'macvlan', master }) },
      });
    const hub = (node: string, asked: string, ...attached: string[]) => {
      const annotations = {
        'k8s.v1.cni.cncf.io/networks': asked,
        'k8s.v1.cni.cncf.io/network-status': JSON.stringify(['cilium', ...attached].map((name) => ({ name }))),
      };
      world.pod('hub-0', node, { metadata: { ...of('Deployment', 'hub'), annotations } });
    };

    it('blames the node for a link that it has lost, and not for one that it never had', async () => {
      attachment('iot', 'ens19');
      attachment('dmz', 'ens20');
      links('ens18', 'ens19');
      await begin();
      links('eth0', 'eth1');
      await expectStepError(finish(), /acceptMissing=w1:default\/iot$/);
      assert.match(noted('fault') ?? '', /w1 .*default\/iot.* link ens19 [^,;]*$/);
      attachment('iot', 'eth1');
      await finishes();
    });

    it('does not blame the node if Talos lists no links at all', async () => {
      attachment('iot', 'ens19');
      links('ens19');
      await begin();
      links();
      await expectStepError(finish(), /talosctl printed no links of/);
      assert.equal(noted('fault'), undefined);
      world.set({ acceptMissing: ['w1:default/iot'] });
      await finishes();
    });

    for (const asked of ['iot@net1', '[{"name":"iot","namespace":"default"}]'])
      it(`waits for a pod that is Ready without the network ${asked}`, async () => {
        deploy(world, 'Deployment', 'hub', ['w1']);
        hub('w1', asked, 'default/iot');
        await begin();
        hub('w2', asked);
        await expectStepError(finish(), /default\/hub-0 runs without its network default\/iot/);
        hub('w2', asked, 'default/iot');
        await finishes();
      });

    it('does not wait for a network that the pod lacked before', async () => {
      deploy(world, 'Deployment', 'hub', ['w1']);
      hub('w1', 'iot');
      await begin();
      await finishes();
    });
  });

  describe('with resource claims', () => {
    const slice = (name: string, generation: number, count: number, version = 'v1', driver = 'gpu.intel.com') =>
      world.kubernetes.put(`/apis/resource.k8s.io/${version}/resourceslices/${name}`, {
        spec: { driver, nodeName: 'w1', pool: { name: 'w1', generation }, devices: Array<object>(count).fill({}) },
      });

    for (const version of ['v1', 'v1beta1'])
      it(`waits for the devices in ResourceSlices of ${version}, and counts only the newest ones`, async () => {
        slice('old', 1, 2, version);
        await begin();
        slice('new', 2, 1, version);
        await expectStepError(finish(), /acceptMissing=w1:gpu.intel.com$/);
        assert.equal(noted('fault'), 'w1 offers 1 of 2 devices of gpu.intel.com');
        slice('more', 2, 1, version);
        await finishes();
      });

    it('blocks the plan of the next node if they vanish later', async () => {
      slice('gpu', 1, 1);
      await begin();
      world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.osImage = 'Talos (v1.13.1)';
      await finishes();
      world.kubernetes.remove('/apis/resource.k8s.io/v1/resourceslices/gpu');
      assert.match(await cluster.plan(['w2']), /w1 offers 0 of 1 devices of gpu.intel.com/);
    });

    it('does not ask for a device plugin on a node that offers its NVIDIA GPU that way', async () => {
      world.kubernetes.at('/api/v1/nodes/w1').metadata.labels['nvidia.com/gpu.present'] = 'true';
      assert.equal((await gpuCheck.run(await cluster.context())).outcome, 'fail');
      slice('gpu', 1, 1, 'v1', 'gpu.nvidia.com');
      assert.equal((await gpuCheck.run(await cluster.context())).outcome, 'pass');
    });
  });

  it('may be watched for longer than healthTimeout', async () => {
    await begin();
    const began = world.clock.now();
    run.ctx.watch = { seconds: 300 };
    await finishes();
    assert.ok(world.clock.now() - began >= 300_000);
  });
});
