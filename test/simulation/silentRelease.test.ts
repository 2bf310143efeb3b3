import assert from 'node:assert/strict';
import { product } from './product';
import { Scenario } from './scenario';

const { causesOfUnfinished } = product('build/driver/plan/drift/compareNow');

describe('a release with which a machine does not answer', () => {
  async function withBrokenRelease(oneControlPlane?: true): Promise<Scenario> {
    const site = await Scenario.start({
      nodes: ['c1'],
      method: 'upgrade',
      keepsDisks: true,
      ...(oneControlPlane && { oneControlPlane }),
    });
    const { machines } = site.world;
    const boot = machines.boot.bind(machines);
    machines.spoil = () => undefined;
    machines.boot = (vm) => ((vm.broken = vm.release.talos === 'v1.12.5' ? 'boot' : undefined), boot(vm));
    return site;
  }

  async function upgraded(oneControlPlane?: true): Promise<Scenario> {
    const site = await withBrokenRelease(oneControlPlane);
    await site.expect(4, site.roll());
    return site;
  }

  async function killedWhileBooting(oneControlPlane?: true): Promise<Scenario> {
    const site = await withBrokenRelease(oneControlPlane);
    site.onEvent = (event, process) => {
      if (event.type === 'progress' && /its Talos API does not answer/.test(event.message)) site.kill(process, 'both');
    };
    await site.expect('killed', site.roll());
    return site;
  }

  async function causesAfter(site: Scenario, seconds: number): Promise<string> {
    const { clock } = site.world;
    await clock.run(clock.delay(seconds * 1000), 3_600_000);
    const { result } = site.run('laptop', 'status', async ({ stack }) =>
      (await causesOfUnfinished(stack)).map(({ cause }) => cause.kind).join(),
    );
    return String(await clock.run(result, 3_600_000));
  }

  for (const oneControlPlane of [undefined, true] as const)
    it(`is not suspected while ${oneControlPlane ? 'the only' : 'a'} control plane may still boot`, async () => {
      const site = await killedWhileBooting(oneControlPlane);
      assert.doesNotMatch(await causesAfter(site, 90), /release does not boot/);
      assert.match(await causesAfter(site, 300), /release does not boot/);
    });

  it('is not suspected on another computer either, which has no event log of that run', async () => {
    const site = await killedWhileBooting();
    site.events.length = 0;
    assert.doesNotMatch(await causesAfter(site, 90), /release does not boot/);
    assert.match(await causesAfter(site, 300), /release does not boot/);
  });

  it('is not suspected too early with a lease of 0.11.0, which has no time of the boot', async () => {
    const site = await killedWhileBooting();
    const { annotations = {} } = site.world.api.at(
      '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/prox-ops-rollout',
    )!.metadata;
    assert.ok(annotations['prox-ops.io/boots-until']);
    delete annotations['prox-ops.io/boots-until'];
    assert.doesNotMatch(await causesAfter(site, 90), /release does not boot/);
    assert.match(await causesAfter(site, 300), /release does not boot/);
  });

  it('is reported at once if the machine returns with its previous release', async () => {
    const site = await killedWhileBooting();
    const { machines } = site.world;
    for (const vm of machines.vms.values()) if (vm.broken) machines.revert(vm);
    assert.match(await causesAfter(site, 180), /release reverted/);
  });

  it('ends its run with the advice to roll back, which the next run repeats', async () => {
    const site = await upgraded();
    const advice = /c1 has not answered since Talos v1\.12\.5 was installed[^]*npx prox-ops rollback c1$/m;
    assert.match(site.message, advice);
    assert.doesNotMatch(site.story, /npx prox-ops roll$/m);
    await site.expect(2, site.roll());
    assert.match(site.message, advice);
    const { blockers } = site.events.findLast((event) => event.type === 'preflight')!;
    assert.ok(blockers.some(({ code }) => code === 'release-does-not-boot'));
  });

  it('leads every command to the boot menu if it is the only control plane', async () => {
    const site = await upgraded(true);
    assert.match(site.message, /console of VM 101.* boot menu/);
    await site.expect(2, site.roll());
    assert.match(site.message, /boot menu/);
    await site.expect(/boot menu/, site.rollback('c1'));
  });
});
