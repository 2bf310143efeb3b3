import assert from 'node:assert/strict';
import type { Event } from './faults';
import { Scenario } from './scenario';

describe('a node with only an own installer', () => {
  const start = (...events: Event[]) =>
    Scenario.start({ nodes: ['w1'], method: 'upgrade', ownInstallers: true }, ...events);
  const installed = ({ story }: Scenario) =>
    [...story.matchAll(/installing \S+\/build-(\w):/g)].map(([, build]) => build);
  const slot = ({ file }: Scenario) => file.read().config.nodes['w1']?.release;

  it('gets a new build of the same Talos in place, once, and the old one back on request', async () => {
    const site = await start();
    const generation = site.world.machines.of('w1')?.generation;
    await site.expect(0, site.change());
    await site.expect(0, site.change());
    assert.deepEqual(installed(site), ['b']);
    await site.expect(0, site.rollback('w1'));
    assert.deepEqual([installed(site), slot(site)], [['b', 'a'], 'a']);
    assert.equal(site.world.machines.of('w1')?.generation, generation);
    site.assertHealthy();
  });

  it('gets the old build back if the new one is broken', async () => {
    const site = await start({ step: 'roll', request: 1, fault: { kind: 'bad machine', how: 'kubelet' } });
    await site.expect(3, site.change());
    assert.deepEqual([installed(site), slot(site)], [['b', 'a'], 'a']);
    site.assertHealthy();
  });

  for (const step of ['change w1', 'health w1'])
    it(`finishes an upgrade that was killed in ${step}`, async () => {
      const site = await start({ step, request: 2, fault: { kind: 'kill', who: 'both' } });
      await site.expect('killed', site.change());
      await site.assertRecovers();
      assert.equal(installed(site).at(-1), 'b');
    });
});
