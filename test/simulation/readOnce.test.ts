import assert from 'node:assert/strict';
import type { Session } from '@prox-ops/operations/clients/session';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { ClusterView } from '@prox-ops/operations/cluster/view';
import { readStorage } from '@prox-ops/operations/storage/guard';
import { readControllers } from '@prox-ops/operations/workloads/controllers';
import { SimulatedStack } from './engine/stack';
import { Process } from './process';
import { product, viewOf } from './product';
import { Scenario } from './scenario';
import { answering } from './work';

const { readRolloutContext } = product('build/driver/plan/rolloutContext');

const NODES = ['w1', 'w2'];

describe('the reading of a plan', () => {
  it('asks each machine once for its configuration, and the next plan asks again', async () => {
    const site = await Scenario.start({ nodes: NODES, method: 'apply' });
    const simulated = new SimulatedStack(site, new Process(site.world, 'laptop', 'command'), NODES);
    const talos = simulated.ports.talos('');
    const asked: string[] = [];
    const counting: Partial<TalosCli> = {
      machineConfiguration: (address, which) => (asked.push(address), talos.machineConfiguration(address, which)),
      machineConfigurations: (address) => (asked.push(address), talos.machineConfigurations(address)),
    };
    simulated.ports.talos = () => Object.assign(Object.create(talos), counting);
    const stack = simulated.asStack();
    const read = () => site.world.clock.run(readRolloutContext(viewOf(stack)), 3_600_000);

    const { state } = await read();
    const times = () => state.joinedNodes().map(({ address }) => asked.filter((one) => one === address).length);
    assert.deepEqual(times(), [1, 1]);
    await read();
    assert.deepEqual(times(), [2, 2]);
  });
});

describe('the lists of a view', () => {
  it('are sent once, for the controllers and for each reader of the storage', async () => {
    const asked: string[] = [];
    const list = async (path: string) => (asked.push(path), []);
    const view = new ClusterView({ kubernetes: { list } } as unknown as Session, []);
    const source = { view, apiUse: { by: 'no one' } as const };
    await Promise.all([readStorage(source), readStorage(source), readControllers(view, [])]);
    for (const kind of ['replicas', 'cephclusters', 'poddisruptionbudgets', 'deployments'])
      assert.ok(
        asked.some((path) => path.endsWith(kind)),
        kind,
      );
    assert.deepEqual(asked, [...new Set(asked)]);
  });
});

describe('an upgrade of four nodes', () => {
  it('lists all pods and all nodes, and reads the state, only as often as it has passes', async () => {
    const site = await Scenario.start({ nodes: ['c1', 'w1', 'w2', 'w3'], method: 'upgrade' });
    const lists: string[] = [];
    answering(site.world, 'kubernetes', 'list', (answer, path: string, query = {}) => {
      if (Object.keys(query).length === 0) lists.push(path);
      return answer;
    });
    let reads = 0;
    const exported = site.backend.exported.bind(site.backend);
    site.backend.exported = (entries) => (entries || reads++, exported(entries));
    await site.expect(0, site.change());
    const times = (path: string) => lists.filter((one) => one === path).length;
    const found = { pods: times('/api/v1/pods'), nodes: times('/api/v1/nodes'), state: reads };
    assert.ok(found.pods <= 42 && found.nodes <= 35 && found.state <= 32, JSON.stringify(found));
  });
});
