import assert from 'node:assert/strict';
import type { Event } from '../../../simulation/faults';
import type { RollRequest } from '../../../simulation/request';
import { Scenario } from '../../../simulation/scenario';
import type { Defect } from '../../../simulation/world/vm';

const OLD = 'v1.12.4';
const METHODS: Record<string, Pick<RollRequest, 'method'>> = {
  'a replacement': {},
  'an upgrade in place': { method: 'upgrade' },
};
const DEFECTS: [string, Defect][] = [
  ['w1', 'kubelet'],
  ['w1', 'memory'],
  ['c2', 'kubelet'],
  ['c2', 'API server'],
];

const broken = (how: Defect): Event => ({ step: 'roll', request: 1, fault: { kind: 'bad machine', how } });

function assertRolledBack(site: Scenario, node: string): void {
  assert.equal(site.outcomeOf(node), 'rolled back', site.story);
  assert.equal(site.world.machines.of(node)?.release.talos, OLD);
  assert.equal(site.file.read().config.nodes[node]?.release, 'a');
  site.assertHealthy();
}

function assertKept(site: Scenario, node: string): void {
  assert.notEqual(site.world.machines.of(node)?.release.talos, OLD);
  assert.equal(site.file.read().config.nodes[node]?.release, undefined);
}

describe('a rollback', () => {
  for (const [title, method] of Object.entries(METHODS))
    describe(`of ${title}`, () => {
      for (const [node, defect] of DEFECTS)
        it(`follows a defect of ${node} itself (${defect}), with all leave steps`, async () => {
          const site = await Scenario.start({ nodes: [node], keepsDisks: true, ...method }, broken(defect));
          await site.expect(3, site.roll());
          assertRolledBack(site, node);
          for (const phase of ['preflight', 'drain', 'evacuate'])
            assert.equal(site.phasesOf(node).filter((one) => one === phase).length, 2, phase);
        });

      it('does not follow health checks that fail while the node itself is healthy', async () => {
        const event: Event = { step: 'health w1', request: 1, fault: { kind: 'power cut', node: 'c3', seconds: 4000 } };
        const site = await Scenario.start({ nodes: ['w1'], ...method }, event);
        await site.expect(4, site.roll());
        assert.match(site.story, /not rolled back, .* Nothing shows that w1 itself causes the failure/);
        assertKept(site, 'w1');
        await site.assertRecovers();
      });

      it('waits for prox-ops rollback if rollout.rollback is manual', async () => {
        const site = await Scenario.start({ nodes: ['w1'], manual: true, ...method }, broken('kubelet'));
        await site.expect(4, site.roll());
        assert.match(site.story, /not rolled back, .* rollout.rollback is manual/);
        assertKept(site, 'w1');
        await site.expect(0, site.rollback('w1'));
        assertRolledBack(site, 'w1');
      });

      it('also follows in the run that resumes a killed one', async () => {
        const kill: Event = { step: 'join w1', request: 1, fault: { kind: 'kill', who: 'both' } };
        const site = await Scenario.start({ nodes: ['w1'], ...method }, broken('kubelet'), kill);
        await site.expect('killed', site.roll());
        await site.expect(3, site.roll());
        assertRolledBack(site, 'w1');
      });
    });

  for (const [method, defect] of [
    ['upgrade', 'boot'],
    ['kubernetes', 'memory'],
  ] as const)
    it(`on request replaces a node that cannot go back in place (${method}, ${defect})`, async () => {
      const site = await Scenario.start({ nodes: ['w1'], method }, broken(defect));
      // A patch release of Kubernetes would go back automatically.
      if (method === 'kubernetes') site.file.edit('strategy:', 'rollback: manual, strategy:');
      const vm = site.world.machines.of('w1');
      await site.expect(4, site.roll());
      await site.expect(0, site.rollback('w1'));
      assert.notEqual(site.world.machines.of('w1'), vm);
      assertRolledBack(site, 'w1');
    });

  for (const method of ['upgrade', 'kubernetes'] as const)
    it(`brings back the only API server if the new one never starts (${method})`, async () => {
      const site = await Scenario.start({ nodes: ['c1'], method, oneControlPlane: true }, broken('API server'));
      await site.expect(3, site.roll());
      assertRolledBack(site, 'c1');
    });

  for (const [phase, exitCode] of [
    ['preflight', 2],
    ['drain', 3],
  ] as const)
    it(`on request leaves the stack file unchanged, and exits with ${exitCode}, if its ${phase} fails`, async () => {
      const site = await Scenario.start({ nodes: ['w1'] });
      await site.expect(0, site.roll());
      site.faults.add({ step: `${phase} w1`, request: 1, fault: { kind: 'refused request' } });
      await site.expect(exitCode, site.rollback('w1'));
      assertKept(site, 'w1');
      site.assertHealthy();
    });
});
