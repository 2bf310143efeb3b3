import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { deploy, NO_NODE, of, PODS, STARTING } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import { budget } from '../support/preflight';
import { World, type Run } from '../support/world';

describe('the drain of a node with several members of a StatefulSet', () => {
  let world: World;
  let run: Run;
  let story: string[];

  beforeEach(() => {
    world = new World();
    run = world.run('run');
    story = [];
    successors(becomesReady);
  });

  const step = (name: 'turn' | 'drain') => world.clock.run(leave(name, world.inputs('w1'), run.ctx, run.deps));
  const member = (name: string, status: object, node = 'w3') =>
    world.pod(name, node, { metadata: { ...of('StatefulSet', 'web'), uid: `new-${name}` }, status });

  function becomesReady(name: string): void {
    member(name, STARTING);
    world.clock.after(60_000, () => {
      story.push('Ready');
      member(name, {});
    });
  }

  /** The controller creates a successor a moment after the old pod is gone. */
  function successors(create: (name: string) => void): void {
    world.kubernetes.onEvict = ({ metadata: { name } }) => {
      story.push(name);
      world.clock.after(8_000, () => create(name));
    };
  }

  it('evicts the second one when the first is Ready on another node', async () => {
    deploy(world, 'StatefulSet', 'web', ['w1', 'w1', 'w2']);
    await step('drain');
    assert.deepEqual(story, ['web-0', 'Ready', 'web-1']);
  });

  it('evicts them one by one if all are on the node', async () => {
    deploy(world, 'StatefulSet', 'web', ['w1', 'w1', 'w1']);
    await step('drain');
    assert.deepEqual(story, ['web-0', 'Ready', 'web-1', 'Ready', 'web-2']);
  });

  it('waits for a member that the drain of another node has moved since the first step', async () => {
    deploy(world, 'StatefulSet', 'web', ['w1', 'w2', 'w3']);
    await step('turn');
    becomesReady('web-1');
    await step('drain');
    assert.deepEqual(story, ['Ready', 'web-0']);
  });

  it('keeps the majority if a successor never starts, also when resumed, until that is accepted', async () => {
    deploy(world, 'StatefulSet', 'web', ['w1', 'w1', 'w2']);
    successors((name) => member(name, STARTING));
    await step('turn');
    for (const attempt of ['first', 'resumed']) {
      await expectStepError(step('drain'), /majority .*: web-0 on w3: Pending/, /acceptMissing=default\/web/);
      assert.deepEqual(story, ['web-0'], attempt);
    }
    world.set({ acceptMissing: ['default/web'] });
    await step('drain');
    assert.deepEqual(story, ['web-0', 'web-1']);
  });

  for (const [title, create] of Object.entries({
    'finds no other node': (name: string) => member(name, NO_NODE, ''),
    'returns to the node': (name: string) => member(name, {}, 'w1'),
    'is never created': () => undefined,
  }))
    it(`continues if a successor ${title}, and does not wait for a member that was broken before`, async () => {
      deploy(world, 'StatefulSet', 'web', ['w1', 'w1', 'w2', 'w2']);
      member('web-3', STARTING);
      successors(create);
      await step('drain');
      assert.deepEqual(story, ['web-0', 'web-1']);
      assert.doesNotMatch(world.log, /timed out/);
    });

  it('leaves the order to their budget', async () => {
    deploy(world, 'StatefulSet', 'web', ['w1', 'w1', 'w2']);
    budget(world, 'web', { disruptionsAllowed: 2 });
    await step('drain');
    assert.deepEqual([story, world.kubernetes.at(`${PODS}/web-1`)], [['web-0', 'web-1'], undefined]);
  });
});
