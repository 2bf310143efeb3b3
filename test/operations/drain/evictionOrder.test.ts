import assert from 'node:assert/strict';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { claim, deploy, dnsPod, NO_NODE, of, PODS, STARTING } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';

describe('the evictions of a drain', () => {
  let world: World;
  let story: string[];

  beforeEach(() => {
    world = new World();
    story = [];
    afterEviction(() => undefined);
  });

  const drain = (): Promise<void> => {
    const { ctx, deps } = world.run('run-1');
    return world.clock.run(leave('drain', world.inputs('w1'), ctx, deps));
  };
  const afterEviction = (react: (successor: string) => void, ms = 0): void => {
    world.kubernetes.onEvict = ({ metadata: { name } }) => {
      story.push(name);
      world.clock.after(ms, () => react(`${name}x`));
    };
  };
  const startsSlowly = (put: (status: object) => void): void => {
    put(STARTING);
    world.clock.after(100_000, () => {
      story.push('Ready');
      put({});
    });
  };
  const metadata = of('Deployment', 'shop');

  it('take the last CoreDNS pod only when a successor is Ready', async () => {
    for (const name of ['a', 'b']) dnsPod(world, name, 'w1');
    afterEviction((name) => startsSlowly((status) => dnsPod(world, name, 'w2', status)));
    await drain();
    assert.deepEqual(story, ['a', 'Ready', 'b']);
  });

  it('wait for a StatefulSet, which creates the successor when the old pod is gone', async () => {
    deploy(world, 'StatefulSet', 'db', ['w1', 'w1']);
    const db = of('StatefulSet', 'db');
    afterEviction((name) => startsSlowly((status) => world.pod(name, 'w2', { metadata: db, status })), 8_000);
    await drain();
    assert.deepEqual(story, ['db-0', 'Ready', 'db-1']);
  });

  it('wait for a replica that is starting since an earlier drain', async () => {
    deploy(world, 'Deployment', 'shop', ['w1']);
    startsSlowly((status) => world.pod('moved', 'w2', { metadata, status }));
    await drain();
    assert.deepEqual(story, ['Ready', 'shop-0']);
  });

  it('keep the last replica and fail if its successor never starts', async () => {
    deploy(world, 'Deployment', 'shop', ['w1', 'w1']);
    afterEviction((name) => world.pod(name, 'w2', { metadata, status: STARTING }));
    await expectStepError(drain(), /shop-1 \(keeps .* shop-0x on w2: Pending/, /acceptMissing=default\/shop/);
    assert.deepEqual(story, ['shop-0']);
  });

  it('keep it in a resumed drain, too, until its loss is accepted', async () => {
    deploy(world, 'Deployment', 'shop', ['w1', 'w1']);
    afterEviction((name) => world.pod(name, 'w2', { metadata, status: STARTING }));
    const { ctx, deps } = world.run('run-1');
    await world.clock.run(leave('turn', world.inputs('w1'), ctx, deps));
    await expectStepError(drain());
    await expectStepError(drain(), /keeps Deployment/);
    world.set({ acceptMissing: ['default/shop'] });
    await drain();
    assert.deepEqual(story, ['shop-0', 'shop-1']);
  });

  it('continue if no other node can run the successor', async () => {
    deploy(world, 'Deployment', 'shop', ['w1', 'w1']);
    afterEviction((name) => world.pod(name, '', { metadata, spec: { nodeName: undefined }, status: NO_NODE }));
    await drain();
    assert.deepEqual(story, ['shop-0', 'shop-1']);
    assert.match(world.log, /default\/shop .*is down/);
    assert.doesNotMatch(world.log, /timed out/);
  });

  it('do not wait for a replica that has long been broken, or for one that shares a volume', async () => {
    deploy(world, 'Deployment', 'shop', ['w1']);
    world.pod('broken', 'w2', { metadata, status: STARTING });
    deploy(world, 'Deployment', 'wiki', ['w1', 'w1'], claim(world, 'pages'));
    await world.clock.pass(3_600_000);
    await drain();
    assert.doesNotMatch(world.log, /keeps Deployment/);
  });

  it('leave a successor that returns to the cordoned node', async () => {
    deploy(world, 'Deployment', 'shop', ['w1'], { nodeName: 'w1' });
    afterEviction((name) => world.pod(name, 'w1', { metadata }));
    await drain();
    assert.deepEqual(story, ['shop-0']);
    assert.match(world.log, /tolerate the cordon.*shop-0x/);
  });

  it('do not leave a returned successor that has a volume', async () => {
    world.set({ drainAttempts: 1, drainTimeout: 10 });
    const spec = claim(world, 'orders');
    deploy(world, 'Deployment', 'shop', ['w1'], spec);
    afterEviction((name) => world.pod(name, 'w1', { metadata, spec }), 500);
    await expectStepError(drain(), /pods left/);
  });

  it('are repeated after a server error', async () => {
    world.pod('a', 'w1');
    world.kubernetes.onEvict = () => {
      throw new KubernetesError(500, 'InternalError', 'failed calling webhook', 'POST');
    };
    world.clock.after(15_000, () => afterEviction(() => undefined));
    await drain();
    assert.deepEqual(story, ['a']);
    assert.match(world.log, /default\/a \(failed calling webhook\)/);
  });

  it('neither refuse a deleted pod without a controller, nor wait for the finalizer of one that has ended', async () => {
    const deleted = { ownerReferences: undefined, deletionTimestamp: '2026-01-01T00:00:00Z' };
    world.pod('stopping', 'w1', { metadata: deleted });
    world.pod('ended', 'w1', { metadata: { ...deleted, finalizers: ['a/b'] }, status: { phase: 'Failed' } });
    world.clock.after(5_000, () => world.kubernetes.remove(`${PODS}/stopping`));
    await drain();
    assert.match(world.log, /1 pod left: default\/stopping/);
  });
});
