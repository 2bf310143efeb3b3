import assert from 'node:assert/strict';
import { runChecks } from '../../../operations/src/checks/runner';
import { tryRead } from '../../../operations/src/runtime/read';
import { contextOf } from '../checks/context';
import { viewWith } from '../support/view';
import { World } from '../support/world';

describe('a view of the cluster', () => {
  function viewOfApi(answer: () => Promise<object[]>) {
    const asked: string[] = [];
    const list = (path: string) => (asked.push(path), answer());
    return { asked, view: viewWith({ kubernetes: { list } as never }) };
  }

  it('reads a fact when it is first asked for, and only once', async () => {
    const { asked, view } = viewOfApi(async () => [{ metadata: { name: 'w1' } }]);
    assert.deepEqual(asked, []);
    const [nodes, node] = await Promise.all([view.nodes(), view.node('w1')]);
    assert.equal(node, nodes[0]);
    assert.equal(await view.node('w2'), undefined);
    assert.deepEqual(asked, ['/api/v1/nodes']);
  });

  it('gives each caller the reason why a fact is unknown, and never an empty list', async () => {
    const { asked, view } = viewOfApi(() => Promise.reject(new Error('no route')));
    await assert.rejects(view.pods(), /no route/);
    assert.deepEqual(await tryRead(() => view.pods()), { trouble: 'no route', status: undefined });
    assert.deepEqual(asked, ['/api/v1/pods']);
  });

  it('distinguishes facts by their reader and its arguments', async () => {
    const view = viewWith({});
    let reads = 0;
    const read: (...args: string[]) => Promise<number> = async () => ++reads;
    const answers = [view.once(read, 'a'), view.once(read, 'a', 'b'), view.once(read, 'b'), view.once(read, 'a')];
    assert.deepEqual(await Promise.all([...answers, view.once(async () => ++reads)]), [1, 2, 3, 1, 4]);
  });

  it('serves all checks of a round, and the next round lists the pods and nodes again', async () => {
    const world = new World();
    const list = world.kubernetes.list.bind(world.kubernetes);
    const asked: string[] = [];
    world.kubernetes.list = (path, query) => (asked.push(path), list(path, query));
    const times = () => ['/api/v1/pods', '/api/v1/nodes'].map((path) => asked.filter((one) => one === path).length);
    const context = contextOf(world);
    await world.clock.run(runChecks(context));
    assert.deepEqual(times(), [1, 1]);
    await world.clock.run(runChecks(context));
    assert.deepEqual(times(), [2, 2]);
  });
});
