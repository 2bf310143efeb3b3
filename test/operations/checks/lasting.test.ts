import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { KubernetesError } from '../../../operations/src/clients/kubernetes';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../support/expectStepError';
import { World, type Run } from '../support/world';

const APPS = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux/kustomizations/apps';
const MINUTE = 60_000;

describe('the health checks after a change', () => {
  let world: World;
  let run: Run;

  beforeEach(async () => {
    world = new World();
    world.withoutLinstor = true;
    run = world.run('run');
    await world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
  });

  const finish = (more = {}) => world.clock.run(join('turn', world.inputs('w1'), { ...run.ctx, ...more }, run.deps));

  function apps(status: string): void {
    const lastTransitionTime = new Date(world.clock.now()).toISOString();
    const conditions = [{ type: 'Ready', status, reason: 'ReconciliationFailed', lastTransitionTime }];
    world.kubernetes.put(APPS, {
      metadata: { namespace: 'flux' },
      spec: { interval: '10m0s' },
      status: { conditions },
    });
  }

  function forbidRequests(): void {
    world.kubernetes.onWrite = (line) => {
      if (line.includes('kustomizations')) throw new KubernetesError(403, 'Forbidden', 'forbidden', line);
    };
  }

  it('fail for a node that reboots between two rounds of its watch', async () => {
    world.clock.after(42_000, () => {
      const node = world.kubernetes.at('/api/v1/nodes/w1');
      const status = { ...node.status, nodeInfo: { ...node.status.nodeInfo, bootID: 'another' } };
      world.kubernetes.put('/api/v1/nodes/w1', { ...node, status });
    });
    await expectStepError(finish({ watch: { seconds: 120 } }), /w1 has rebooted/);
    assert.equal(world.lease()?.metadata.annotations['prox-ops.io/fault'], 'w1 has rebooted');
  });

  it('ask Flux to retry a Kustomization that has failed during the drain', async () => {
    apps('False');
    world.kubernetes.onWrite = (line) => {
      if (line.includes('kustomizations')) world.clock.after(2_000, () => apps('True'));
    };
    await finish();
    assert.ok(world.clock.elapsed() < MINUTE);
  });

  it('wait for the next try of Flux if they may not ask for it', async () => {
    apps('False');
    forbidRequests();
    world.clock.after(10 * MINUTE, () => apps('True'));
    await finish();
    assert.ok(world.clock.elapsed() >= 10 * MINUTE);
  });

  it('wait for only one such try', async () => {
    apps('False');
    forbidRequests();
    for (const tries of [1, 2]) world.clock.after(tries * 10 * MINUTE, () => apps('False'));
    await expectStepError(finish(), /Kustomization flux\/apps/);
    assert.ok(world.clock.elapsed() < 20 * MINUTE);
  });
});
