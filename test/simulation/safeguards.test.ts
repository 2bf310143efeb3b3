import assert from 'node:assert/strict';
import type { Event } from './faults';
import { SETTINGS } from './request';
import { Scenario } from './scenario';

const brokenApiServer: Event = { step: 'roll', request: 1, fault: { kind: 'bad machine', how: 'API server' } };

function snapshots({ story }: Scenario): number {
  return story.split('snapshot verified').length - 1;
}

describe('the etcd snapshot before a control plane changes', () => {
  for (const method of [undefined, 'upgrade', 'reboot', 'kubernetes', 'host', ...SETTINGS] as const)
    it(`is saved by the method ${method ?? 'replace'}`, async () => {
      const site = await Scenario.start({ nodes: ['c2'], keepsDisks: true, ...(method && { method }) });
      await site.expect(0, site.change());
      assert.ok(snapshots(site) > 0, site.story);
    });

  it('is saved before a control plane is added, which may bring a newer API server', async () => {
    const site = await Scenario.start({ nodes: ['w1'], method: 'history' });
    const c4 = { role: 'controlplane', vmId: 104, host: 'thor', address: '127.251.0.4' };
    const c5 = { role: 'controlplane', vmId: 105, host: 'odin', address: '127.251.0.5' };
    site.file.write([
      [['nodes', 'c4'], c4],
      [['nodes', 'c5'], c5],
    ]);
    await site.expect(0, site.roll('laptop', { nodes: ['c4'] }));
    assert.deepEqual([site.outcomeOf('c4'), snapshots(site)], ['added', 1], site.story);
  });

  it('is saved again before the only control plane is rolled back without its API', async () => {
    const site = await Scenario.start({ nodes: ['c1'], method: 'upgrade', oneControlPlane: true }, brokenApiServer);
    await site.expect(3, site.change());
    assert.deepEqual([site.outcomeOf('c1'), snapshots(site)], ['rolled back', 2], site.story);
  });
});
