import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { admitting, LivedIn } from '../storage/livedIn';
import { of } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import type { World } from '../support/world';

describe('several broken nodes', () => {
  let site: LivedIn;
  let world: World;

  beforeEach(() => {
    site = new LivedIn();
    ({ world } = site);
    world.set({ healthTimeout: 60, healthTries: 1 });
    world.ready('w1', false);
    world.ready('w2', false);
  });

  const step = (act: typeof join | typeof leave, name: 'turn' | 'evacuation' = 'turn') => {
    const { ctx, deps } = world.run('run-1');
    return world.clock.run<unknown>(act(name, world.inputs('w1'), ctx, deps));
  };
  const inProgress = () => world.lease()?.metadata.annotations['prox-ops.io/node'];

  it('are replaced one by one with the option that the blocker names', async () => {
    world.linstor.find('w2').connection_status = 'OFFLINE';
    world.pod('nfs-csi-x', 'w2', { metadata: of('DaemonSet', 'nfs-csi'), status: { conditions: [] } });
    assert.match(await site.plan(), /To change w1 first anyway: .*--set rollout.acceptMissing=node\/w2$/m);
    await expectStepError(site.firstStep(), /while w2 is unhealthy\. w2 is not Ready/);
    world.set({ acceptMissing: ['node/w2'] });
    assert.equal(await site.plan(), '');
    assert.equal(await site.plan(['w1', 'w2', 'w3']), '');
    await site.firstStep();
    await step(leave, 'evacuation');
    world.ready('w1', true);
    await step(join, 'evacuation');
    await step(join);
    assert.equal(inProgress(), undefined);
  });

  it('let no healthy node leave', async () => {
    world.set({ acceptMissing: ['node/w1', 'node/w2'] });
    assert.match(await site.plan(['w1', 'w3']), /^blocker - node w2/);
    await expectStepError(site.firstStep({}, 'w3'), /while w2 is unhealthy\. w2 is not Ready/);
  });

  it('must all be named', async () => {
    world.fillDisk('w3');
    world.set({ acceptMissing: ['node/w2'] });
    assert.match(await site.plan(), /^blocker - node w3: [^]*acceptMissing=node\/w2,node\/w3$/);
    await expectStepError(site.firstStep(), /while w3 is unhealthy\. w3 has DiskPressure/);
  });

  it('begin with the control plane, whose etcd member is never excused', async () => {
    world.ready('c1', false);
    world.machine('c1').reachable = false;
    assert.match(await site.plan(['c1']), /To change c1 first anyway: .*acceptMissing=node\/w1,node\/w2/);
    world.set({ acceptMissing: ['node/c1', 'node/w1', 'node/w2'] });
    assert.match(await site.plan(), /blocker - etcd/);
    await expectStepError(site.firstStep(), /etcd member c1 is not healthy/);
    assert.equal(await site.plan(['c1']), '');
    await site.firstStep({}, 'c1');
  });

  it('do not give up a last copy', async () => {
    site.volume('photos', { local: { path: '/var/photos' }, ...admitting('w1') });
    world.set({ acceptMissing: ['node/w1', 'node/w2'] });
    await expectStepError(site.firstStep(), /default\/photos/);
  });

  it('do not excuse the new machine itself', async () => {
    world.set({ acceptMissing: ['node/w1', 'node/w2'] });
    await site.firstStep();
    await expectStepError(step(join), /w1 is not Ready/);
  });

  it('let a node finish if another one broke meanwhile, which also fails a check of the user', async () => {
    world.ready('w2', true);
    world.fillDisk('w1');
    world.set({ checks: [{ apiVersion: 'example.net/v1', kind: 'App', expr: 'false' }] });
    await site.firstStep();
    world.ready('w1', true);
    world.ready('w2', false);
    await expectStepError(step(join), /acceptMissing=node\/w2/);
    world.set({ acceptMissing: ['node/w2'] });
    await step(join);
    assert.equal(inProgress(), undefined);
  });

  it('are not offered for acceptance if one is a control plane, which etcd needs', async () => {
    world.ready('w2', true);
    world.fillDisk('w1');
    await site.firstStep();
    world.ready('w1', true);
    world.ready('c2', false);
    const error = await expectStepError(step(join), /bring c2 back first/);
    assert.doesNotMatch(error.message, /acceptMissing/);
  });
});
