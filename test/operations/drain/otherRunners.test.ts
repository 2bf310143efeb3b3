import assert from 'node:assert/strict';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { keepDriversOff } from '../../../operations/src/drain/otherRunners';
import { World } from '../support/world';

describe('the handover of a run on a runner', () => {
  let world: World;
  let evicted: string[];

  function put(name: string, nodeName: string, set = 'prox-ops', component = 'runner', namespace = 'ci') {
    const labels = { 'actions.github.com/scale-set-name': set, 'app.kubernetes.io/component': component };
    world.kubernetes.put(`/api/v1/namespaces/${namespace}/pods/${name}`, {
      metadata: { namespace, labels },
      spec: { nodeName },
      status: { phase: 'Running' },
    });
  }

  beforeEach(() => {
    world = new World();
    evicted = [];
    world.kubernetes.onEvict = ({ metadata }) => void evicted.push(metadata.name);
    put('own', 'w1');
    put('idle', 'w1');
    put('elsewhere', 'w2');
    put('other-set', 'w1', 'builds');
    put('listener', 'w1', 'prox-ops', 'runner-scale-set-listener');
    put('other-namespace', 'w1', 'prox-ops', 'runner', 'team');
  });

  it('evicts only the other runners of its set on its node, after it has labelled the node', async () => {
    assert.equal(await keepDriversOff(world.kubernetes, 'w1', 'run-1', 'own'), true);
    assert.deepEqual(world.kubernetes.writes, [
      'PATCH /api/v1/nodes/w1',
      'POST /api/v1/namespaces/ci/pods/idle/eviction',
    ]);
  });

  it('knows its own pod by a host name that was cut off', async () => {
    put('x'.repeat(64), 'w1');
    await keepDriversOff(world.kubernetes, 'w1', 'run-1', 'x'.repeat(63));
    assert.deepEqual(evicted.sort(), ['idle', 'own']);
  });

  for (const host of ['laptop', 'listener'])
    it(`evicts nothing if it runs in no runner, but in a ${host}`, async () => {
      assert.equal(await keepDriversOff(world.kubernetes, 'w1', 'run-1', host), true);
      assert.deepEqual(evicted, []);
    });

  it('hands over although a budget refuses the eviction, but only once', async () => {
    world.kubernetes.onEvict = () => {
      throw new KubernetesError(429, 'TooManyRequests', 'the budget allows none', 'POST');
    };
    assert.equal(await keepDriversOff(world.kubernetes, 'w1', 'run-1', 'own'), true);
    assert.equal(await keepDriversOff(world.kubernetes, 'w1', 'run-2', 'idle'), false);
  });
});
