import assert from 'node:assert/strict';
import {
  resumeKustomizations,
  SUSPENDED_BY,
  suspendKustomizations,
} from '../../../../operations/src/systems/flux/suspension';
import { World } from '../../support/world';

const path = (name: string) => `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/${name}`;
const named = (...names: string[]) => names.map((name) => ({ namespace: 'flux-system', name }));

describe('Flux Kustomizations during a rollout', () => {
  let world: World;

  beforeEach(() => {
    world = new World();
    for (const name of ['apps', 'db', 'by-hand'])
      world.kubernetes.put(path(name), {
        metadata: { namespace: 'flux-system', annotations: { other: 'stays' } },
        spec: { prune: true, ...(name === 'by-hand' && { suspend: true }) },
      });
  });

  const at = (name: string) => world.kubernetes.at(path(name));

  it('are suspended and resumed, and nothing else of them changes', async () => {
    const before = structuredClone([at('apps').spec, at('apps').metadata.annotations]);
    const suspended = await suspendKustomizations(world.kubernetes, named('apps'), 'run-1');
    assert.deepEqual(suspended, { ours: ['flux-system/apps'], others: [] });
    assert.deepEqual([at('apps').spec.suspend, at('apps').metadata.annotations[SUSPENDED_BY]], [true, 'run-1']);
    assert.deepEqual(await resumeKustomizations(world.kubernetes), ['flux-system/apps']);
    assert.deepEqual([at('apps').spec, at('apps').metadata.annotations], before);
  });

  it('are suspended and annotated in one request, so that a crash cannot separate the two', async () => {
    world.kubernetes.onWrite = () => {
      world.kubernetes.onWrite = () => assert.fail('a second write');
    };
    await suspendKustomizations(world.kubernetes, named('db'), 'run-1');
  });

  it('stay suspended when someone else suspended them', async () => {
    const suspended = await suspendKustomizations(world.kubernetes, named('by-hand', 'db'), 'run-1');
    assert.deepEqual(suspended, { ours: ['flux-system/db'], others: ['flux-system/by-hand'] });
    await resumeKustomizations(world.kubernetes);
    assert.equal(at('by-hand').spec.suspend, true);
  });

  it('are resumed by the next run after a crash', async () => {
    await suspendKustomizations(world.kubernetes, named('apps'), 'crashed');
    const { ours } = await suspendKustomizations(world.kubernetes, named('apps', 'db'), 'next');
    assert.deepEqual(ours, ['flux-system/apps', 'flux-system/db']);
    await resumeKustomizations(world.kubernetes);
    assert.deepEqual([at('apps').spec.suspend, at('db').spec.suspend], [undefined, undefined]);
  });

  it('are suspended again by the same run only if someone has resumed them', async () => {
    await suspendKustomizations(world.kubernetes, named('apps', 'db'), 'run-1');
    world.kubernetes.writes.length = 0;
    assert.deepEqual((await suspendKustomizations(world.kubernetes, named('apps', 'db'), 'run-1')).ours, []);
    assert.deepEqual(world.kubernetes.writes, []);
    await resumeKustomizations(world.kubernetes);
    assert.deepEqual((await suspendKustomizations(world.kubernetes, named('db'), 'run-1')).ours, ['flux-system/db']);
  });

  it('are not suspended when one of the names does not exist', async () => {
    await assert.rejects(
      suspendKustomizations(world.kubernetes, named('apps', 'app', 'dbs'), 'run-1'),
      /do not exist: flux-system\/app, flux-system\/dbs$/,
    );
    assert.deepEqual(world.kubernetes.writes, []);
  });

  it('are none in a cluster without Flux', async () => {
    for (const name of ['apps', 'db', 'by-hand']) world.kubernetes.remove(path(name));
    assert.deepEqual(await resumeKustomizations(world.kubernetes), []);
  });
});
