import assert from 'node:assert/strict';
import { validate } from '../../../config/validate';
import { generations, runUntil, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { SHORT_TIMEOUTS } from '../../support/rollout-cluster';
import { outcomesOf } from '../../support/run-events';
import { rawStack } from '../../support/stack-files';

const NODE = 'k8s-work-3';

/** Needs a release that k8s-work-3 does not run yet, and leaves that node pinned to its old one. */
export function testRollback(engine: EngineLab): void {
  describe('a new machine with a wrong kubelet', () => {
    it('is rolled back, and its node stays on the old release', async () => {
      const [before, old] = [generations(engine), talosVersions(engine)[NODE]];
      engine.lab.faults.set('wrong-kubelet-version', NODE);
      const roll = ['roll', '--yes', ...SHORT_TIMEOUTS, '--nodes', NODE];
      const { finished } = await runUntil(engine, { type: 'rollback.started' }, ...roll);
      engine.lab.faults.clear('wrong-kubelet-version', NODE);
      const ended = await finished;
      assert.deepEqual([ended.code, outcomesOf(ended)], [3, { [NODE]: 'rolled back' }], ended.output);
      assert.equal(talosVersions(engine)[NODE], old);
      assert.notEqual(generations(engine)[NODE], before[NODE]);
      // No VM depends on its template, and none only keeps a copy of one.
      for (const { config } of engine.lab.parts.proxmox.site.vms.all())
        assert.doesNotMatch(JSON.stringify(config), /base-\d+-disk-\d+\/|next-disk|awaits-disk/);
      const { nodes, releases } = validate(rawStack(engine.stackFile));
      assert.equal(releases[nodes[NODE]?.release ?? assert.fail('the node is not kept on a slot')]?.talos, old);
      const plan = await engine.proxOps('plan', '--json');
      assert.ok(!(JSON.parse(plan.stdout) as { nodes: { name: string }[] }).nodes.some(({ name }) => name === NODE));
      await assertInvariants(engine);
    });
  });
}
