import assert from 'node:assert/strict';
import { join } from '../../../../operations/src/lifecycle/steps';
import { leave } from '../../../../operations/src/migrations/storedProviders';
import { fluxProblems } from '../../../../operations/src/systems/flux/check';
import { reportBuilt } from '../../../../operations/src/lease/rolloutStatus';
import { expectStepError } from '../../support/expectStepError';
import { World, type Run } from '../../support/world';
import { contextOf } from '../../checks/context';

const ready = (status: string, reason: string, message = reason) => ({ type: 'Ready', status, reason, message });
const reconciling = (reason: string, message = '') => ({ type: 'Reconciling', status: 'True', reason, message });
const READY = [ready('True', 'Succeeded')];
const AT_WORK = [reconciling('Progressing'), ready('Unknown', 'Progressing', 'the upgrade runs')];
const FAILED = [reconciling('ProgressingWithRetry'), ready('False', 'UpgradeFailed')];
const DEPENDENT = [ready('False', 'DependencyNotReady')];
const late = (...names: string[]) => [
  ready(
    'False',
    'HealthCheckFailed',
    `timeout waiting for: [${names.map((name) => `${name} status: 'InProgress'`).join(', ')}]`,
  ),
];
const AFTER_ROLLOUT = { healthChecks: [{ apiVersion: 'v1', kind: 'Namespace', name: 'prox-ops' }] };

describe('Flux during a rollout', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    world.withoutLinstor = true;
    world.set({ healthTimeout: 60, healthTries: 1 });
    run = world.run('run');
  });

  const begin = () => world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
  const finish = () => world.clock.run(join('turn', world.inputs('w1'), run.ctx, run.deps));
  const out = () => world.lease()?.metadata.annotations['prox-ops.io/node'];
  const put =
    (path: string) =>
    (name: string, conditions: object[], spec = {}, metadata = {}) =>
      world.kubernetes.put(`${path}/${name}`, {
        metadata: { namespace: 'flux', ...metadata },
        spec,
        status: { conditions },
      });
  const release = put('/apis/helm.toolkit.fluxcd.io/v2/namespaces/flux/helmreleases');
  const kustomization = put('/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux/kustomizations');

  const gate = (status: string, lastTransitionTime = '2026-11-21T12:00:00Z') =>
    world.kubernetes.put('/api/v1/namespaces/prox-ops', {
      status: { conditions: [{ type: 'RolloutInProgress', status, lastTransitionTime }] },
    });

  const unfinished = async () =>
    (await fluxProblems(contextOf(world).view, 0)).problems.map(({ object }) => object).sort();

  it('has failed at a gate that no rollout has closed, and also after its first try since the last rollout', async () => {
    const failedAt = (lastTransitionTime: string) =>
      kustomization('gate', [{ ...late('Namespace/prox-ops')[0], lastTransitionTime }], AFTER_ROLLOUT);
    failedAt('2026-11-21T11:59:00Z');
    assert.deepEqual(await unfinished(), ['Kustomization flux/gate']);
    gate('False');
    assert.deepEqual(await unfinished(), []);
    failedAt('2026-11-21T12:09:00Z');
    assert.deepEqual(await unfinished(), ['Kustomization flux/gate']);
  });

  for (const [title, conditions] of Object.entries({ runs: AT_WORK, 'has timed out': late('Namespace/prox-ops') }))
    it(`is waited for behind the gate of a new cluster, whose health check ${title} since before the build ended`, async () => {
      const lastTransitionTime = new Date(world.clock.now() - 5_000).toISOString();
      world.kubernetes.put('/api/v1/namespaces/prox-ops', {});
      const since = conditions.map((condition) => ({ ...condition, lastTransitionTime }));
      kustomization('gate', since, AFTER_ROLLOUT);
      kustomization('apps', DEPENDENT, { dependsOn: [{ name: 'gate' }] });
      await reportBuilt(world.kubernetes);
      assert.deepEqual(await unfinished(), ['Kustomization flux/apps', 'Kustomization flux/gate']);
    });

  it('finishes its work before the node leaves, and a later failure is new', async () => {
    release('photos', AT_WORK);
    world.clock.after(40_000, () => release('photos', READY));
    await begin();
    assert.ok(world.clock.elapsed() >= 40_000);
    release('photos', FAILED);
    await expectStepError(finish(), /HelmRelease flux\/photos has failed: UpgradeFailed/, /acceptMissing=flux\/photos/);
    world.set({ acceptMissing: ['flux/photos'] });
    await finish();
    assert.equal(out(), undefined);
  });

  for (const [title, prepare] of Object.entries({
    'is upgraded': () => release('photos', AT_WORK),
    'is rolled back': () =>
      release('photos', [reconciling('Progressing', 'rollback'), ready('False', 'UpgradeFailed')]),
    'is new': () => release('photos', [], {}, { creationTimestamp: new Date(world.clock.now()).toISOString() }),
    'has yet to notice that its dependency is Ready': () => {
      release('db', READY);
      release('photos', DEPENDENT, { dependsOn: [{ name: 'db' }] });
    },
  }))
    it(`keeps the node in service while an object ${title}, until that is accepted`, async () => {
      prepare();
      await expectStepError(begin(), /60 s \(rollout\.healthTimeout\)/, /acceptMissing=flux\/photos/);
      assert.equal(out(), undefined);
      world.set({ acceptMissing: ['flux/photos'] });
      await begin();
    });

  for (const [title, prepare] of Object.entries({
    'waits for its next attempt': () => release('photos', FAILED),
    'lacks its chart': () =>
      release('photos', [reconciling('Progressing', 'Fulfilling prerequisites'), ready('False', 'SourceNotReady')]),
    'has never had a controller': () => release('photos', [], {}, { creationTimestamp: '2020-01-01T00:00:00Z' }),
    'depends on one that has failed': () => {
      release('db', FAILED);
      release('photos', DEPENDENT, { dependsOn: [{ name: 'db' }] });
    },
    'depends on itself': () => release('photos', DEPENDENT, { dependsOn: [{ name: 'photos' }] }),
  }))
    it(`has an old failure if an object ${title}`, async () => {
      prepare();
      await begin();
      assert.equal(world.clock.elapsed(), 0);
      await finish();
      assert.match(world.log, /'flux' ignores .*flux\/photos/);
    });

  it('has old failures in objects that fail in turn and are retried at once', async () => {
    for (const [name, at] of Object.entries({ a: 10_000, b: 30_000 })) {
      kustomization(name, AT_WORK);
      world.clock.after(at, () => kustomization(name, FAILED));
      world.clock.after(at + 6_000, () => kustomization(name, AT_WORK));
    }
    await begin();
    await finish();
    assert.match(world.log, /'flux' ignores .*flux\/a.*flux\/b/);
  });

  it('does not delay the repair of a broken node, and its work is no old failure then', async () => {
    release('photos', AT_WORK);
    world.ready('w1', false);
    await begin();
    world.ready('w1', true);
    release('photos', FAILED);
    await expectStepError(finish(), /flux\/photos/);
  });

  for (const [title, conditions] of Object.entries({ runs: AT_WORK, 'has timed out': late('Namespace/prox-ops') }))
    it(`may wait for the end of the rollout, with its parent and dependents, when its health check ${title}`, async () => {
      const pause = (): void => {
        const labels = { 'kustomize.toolkit.fluxcd.io/name': 'root', 'kustomize.toolkit.fluxcd.io/namespace': 'flux' };
        kustomization('gate', conditions, AFTER_ROLLOUT, { labels });
        kustomization('root', late('Kustomization/flux/gate'), { wait: true });
        kustomization('apps', DEPENDENT, { dependsOn: [{ name: 'gate' }] });
        kustomization('more', DEPENDENT, { dependsOn: [{ name: 'apps', namespace: 'flux' }] });
      };
      await begin();
      gate('True');
      pause();
      await finish();
      await begin();
      assert.doesNotMatch(world.log, /Kustomization/);
    });

  it('may wait for a Kustomization that is suspended', async () => {
    await begin();
    kustomization('infrastructure', READY, { suspend: true });
    kustomization('apps', DEPENDENT, { dependsOn: [{ name: 'infrastructure' }] });
    await finish();
    assert.equal(out(), undefined);
  });

  for (const conditions of [late('Namespace/prox-ops', 'Deployment/shop/web'), [ready('False', 'BuildFailed')]])
    it(`stops the rollout if a Kustomization that waits for it has another problem: ${conditions[0]?.reason}`, async () => {
      await begin();
      gate('True');
      kustomization('gate', conditions, AFTER_ROLLOUT);
      await expectStepError(finish(), /Kustomization flux\/gate/);
    });
});
