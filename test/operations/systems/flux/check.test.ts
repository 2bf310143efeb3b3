import assert from 'node:assert/strict';
import { followFlux, type FluxObject } from '../../../../operations/src/systems/flux/check';
import { World } from '../../support/world';

const NAMESPACED = 'namespaces/flux-system';
const GIT = `/apis/source.toolkit.fluxcd.io/v1/${NAMESPACED}/gitrepositories/cluster`;
const HELM_REPOSITORY = `/apis/source.toolkit.fluxcd.io/v1/${NAMESPACED}/helmrepositories`;
const APPS = `/apis/kustomize.toolkit.fluxcd.io/v1/${NAMESPACED}/kustomizations/apps`;

describe('following Flux', () => {
  let world: World;
  let reports: FluxObject[][];
  let over: AbortController;

  beforeEach(() => {
    world = new World();
    reports = [];
    over = new AbortController();
  });

  const put = (path: string, status: string, message: string, spec: object = {}) =>
    world.kubernetes.put(path, {
      metadata: { namespace: 'flux-system' },
      spec,
      status: { conditions: [{ type: 'Ready', status, message }] },
    });

  async function following(act: () => Promise<void>): Promise<void> {
    const followed = followFlux(world.kubernetes, { clock: world.clock, signal: over.signal }, (objects) =>
      reports.push(objects),
    );
    await world.clock.pass(100);
    await act();
    over.abort();
    await followed;
  }

  const states = (objects: FluxObject[] = []) => objects.map(({ kind, ready, message }) => [kind, ready, message]);

  it('reports sources and workloads at the start and after each change', async () => {
    put(GIT, 'True', 'stored artifact');
    put(APPS, 'False', "dependency 'flux-system/infrastructure' is not ready");
    await following(async () => {
      await world.clock.pass(40_000);
      assert.equal(reports.length, 1);
      assert.deepEqual(states(reports[0]), [
        ['GitRepository', true, 'stored artifact'],
        ['Kustomization', false, "dependency 'flux-system/infrastructure' is not ready"],
      ]);
      put(APPS, 'True', 'Applied revision');
      await world.clock.pass(1_000);
    });
    assert.equal(reports.length, 2);
    assert.deepEqual(states(reports[1])[1], ['Kustomization', true, 'Applied revision']);
    assert.equal(world.kubernetes.watching, 0);
  });

  it('finds a kind that is added later, and waits while the API does not answer', async () => {
    await following(async () => {
      assert.deepEqual(reports, [[]]);
      world.kubernetes.down = true;
      await world.clock.pass(40_000);
      world.kubernetes.down = false;
      put(APPS, 'True', 'Applied revision');
      await world.clock.pass(20_000);
    });
    assert.deepEqual(states(reports.at(-1)), [['Kustomization', true, 'Applied revision']]);
  });

  it('counts a source as ready if it is only an address', async () => {
    world.kubernetes.put(`${HELM_REPOSITORY}/charts`, {
      metadata: { namespace: 'flux-system' },
      spec: { type: 'oci' },
    });
    await following(() => Promise.resolve());
    assert.deepEqual(
      reports[0]?.map(({ ready }) => ready),
      [true],
    );
  });
});
