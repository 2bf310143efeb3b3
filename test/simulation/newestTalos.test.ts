import assert from 'node:assert/strict';
import { Scenario } from './scenario';

describe('control planes with Talos 1.15, which has a status of its etcd membership', () => {
  it('are replaced one by one', async () => {
    const site = await Scenario.start({ nodes: ['c1', 'c2', 'c3'], newestTalos: true });
    await site.expect(0, site.change());
    site.assertHealthy();
    assert.equal(site.world.machines.of('c2')?.release.talos, 'v1.15.1');
  });

  it('join etcd again after a reboot, if the run is aborted once they have left it', async () => {
    const kill = { step: 'deleting c3-gate', request: 1, fault: { kind: 'kill', who: 'both' } } as const;
    const site = await Scenario.start({ nodes: ['c3'], newestTalos: true }, kill);
    await site.expect('killed', site.change());
    assert.equal(site.world.machines.etcd.members.length, 2, site.story);
    await site.world.clock.run(site.world.clock.delay(600_000), 3_600_000);
    await site.expect(0, site.abort());
    assert.match(site.story, /its etcd member has left: rebooting the machine/);
    site.assertHealthy();
  });
});
