import assert from 'node:assert/strict';
import { SimulatedHistory } from './histories/simulatedSite';
import { Scenario } from './scenario';

const WORKERS = ['w1', 'w2', 'w3'];
const API = '/apis/queues.example.org/v1';
const OWNER = `${API}/namespaces/default/brokersets/broker`;
const NOT_READY = { phase: 'Running', conditions: [{ type: 'Ready', status: 'False' }] };

function wait({ world: { clock } }: Scenario): Promise<void> {
  return clock.run(clock.delay(120_000), 1e9);
}

/** One pod on each worker. Their operator is down, so an evicted pod does not return. */
async function withBrokers(spec = {}): Promise<Scenario> {
  const site = await Scenario.start({ nodes: WORKERS, method: 'upgrade', keepsDisks: true });
  const { api, workloads } = site.world;
  api.put(API, { metadata: {}, resources: [{ name: 'brokersets', kind: 'BrokerSet', namespaced: true }] });
  api.put(OWNER, { metadata: {}, spec: {} });
  const ownerReferences = [
    { apiVersion: 'queues.example.org/v1', kind: 'BrokerSet', name: 'broker', controller: true },
  ];
  for (const nodeName of WORKERS) {
    const name = `broker-${nodeName}`;
    workloads.run(`/api/v1/namespaces/default/pods/${name}`, {
      metadata: { name, ownerReferences },
      spec: { nodeName, ...spec },
    });
  }
  await wait(site);
  return site;
}

/** No pod of this workload becomes Ready any more. */
function breakWorkload({ world: { api } }: Scenario, name: string): void {
  const change = api.change.bind(api);
  api.change = (path, patch) =>
    change(path, path.includes(`/pods/${name}-`) && patch.status?.phase === 'Running' ? { status: NOT_READY } : patch);
}

function addBrokenPod({ world: { api } }: Scenario): void {
  const ownerReferences = [{ kind: 'StatefulSet', name: 'old', controller: true }];
  const containerStatuses = [{ name: 'main', state: { waiting: { reason: 'CrashLoopBackOff' } } }];
  api.put('/api/v1/namespaces/attic/pods/old-0', {
    metadata: { ownerReferences },
    spec: {},
    status: { ...NOT_READY, containerStatuses },
  });
}

describe('pods that an operator owns directly', () => {
  it('stop the rollout at the first one that does not return', async () => {
    const site = await withBrokers();
    await site.expect(4, site.roll());
    assert.match(site.story, /BrokerSet default\/broker has 2 of 3 pods Ready/);
    assert.deepEqual(site.phasesOf('w2'), []);
  });

  const ends: Record<string, (site: Scenario) => unknown> = {
    deleted: ({ world }) => world.api.remove(OWNER),
    'scaled to zero': ({ world }) => world.api.put(OWNER, { metadata: {}, spec: { replicas: 0 } }),
  };
  for (const [how, end] of Object.entries(ends))
    it(`are not waited for once their owner is ${how}`, async () => {
      const site = await withBrokers();
      await site.expect(4, site.roll());
      end(site);
      await site.expect(0, site.roll());
    });

  it('are not waited for if they run a task, like those of a CI runner', async () => {
    const site = await withBrokers({ restartPolicy: 'Never' });
    await site.expect(0, site.roll());
  });
});

describe('a workload without a Ready pod', () => {
  const cluster = (): Promise<Scenario> => Scenario.start({ nodes: [], method: 'shutdown' });

  it('fails every `start` if it worked before the shutdown, until it is back', async () => {
    const site = await cluster();
    await site.expect(0, site.shutdown());
    await wait(site);
    breakWorkload(site, 'web');
    for (const attempt of [1, 2]) {
      await site.expect(4, site.start());
      assert.match(
        site.message,
        /default\/web has no Ready pod[^]*add default\/web to rollout.acceptMissing/,
        `attempt ${attempt}`,
      );
    }
    site.file.edit('strategy:', 'acceptMissing: [default/web], strategy:');
    await site.expect(0, site.start());
    assert.doesNotMatch(JSON.stringify(site.world.api.all('/api/v1/nodes')), /before-shutdown/);
  });

  it('is only named by `start` if it was broken before the shutdown', async () => {
    const site = await cluster();
    addBrokenPod(site);
    await site.expect(0, site.shutdown());
    await site.expect(0, site.start());
    assert.match(site.story, /All nodes run, but StatefulSet attic\/old has no Ready pod/);
  });

  it('is only named by a rollout that has not taken it away', async () => {
    const site = await Scenario.start({ nodes: ['w1'], method: 'upgrade', keepsDisks: true });
    addBrokenPod(site);
    await site.expect(0, site.roll());
    assert.match(site.story, /StatefulSet attic\/old has no Ready pod/);
  });
});

describe('a shutdown with a node that would not boot again', () => {
  const ENCRYPTION =
    'apiVersion: v1alpha1\nkind: VolumeConfig\nname: EPHEMERAL\nencryption: { provider: luks2, keys: [{ slot: 0, nodeID: {} }] }\n';

  for (const node of ['w3', 'c2'])
    it(`stops all nodes except ${node}, and says so`, async () => {
      const history = new SimulatedHistory(true);
      const { machines, settings } = history.site.world;
      await history.status();
      const vm = machines.of(node)!;
      settings.apply(vm, `${settings.of(vm)!.active}\n---\n${ENCRYPTION}`, 'staged');
      const { exitCode, output } = await history.run(['shutdown']);
      const running = Object.entries(await history.nodes()).flatMap(([name, { runs }]) => (runs ? name : []));
      assert.deepEqual([exitCode, running], [4, [node]], output);
      assert.match(output, new RegExp(`${node} will not boot again`));
      assert.equal((await history.run(['start'])).exitCode, 0);
    });
});
