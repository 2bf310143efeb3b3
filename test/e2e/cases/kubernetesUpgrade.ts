import assert from 'node:assert/strict';
import { generations, killAt } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertNoChange } from '../../support/lab-suite';
import { outcomesOf, phaseOf } from '../../support/run-events';
import { VersionSkew } from '../../support/version-skew';

const TALOS = 'v1.11.3';
const NEW = 'v1.34.1';

/** From 1.33. It follows Kubernetes' version skew policy: all API servers first, then the kubelets. */
export function testKubernetesUpgrade(engine: EngineLab): void {
  describe('a Kubernetes upgrade in place', () => {
    let skew: VersionSkew;
    let since: number;
    let built: Record<string, number>;

    before(async () => {
      since = engine.lab.world.events.all().length;
      built = generations(engine);
      skew = await VersionSkew.watch(engine);
    });

    after(async () => {
      await skew?.stop();
    });

    it('resumes after a run was killed at the first worker', async () => {
      await engine.exits(0, 'release', TALOS, '--kubernetes', NEW);
      const roll = ['roll', '--yes', '--strategy', 'in-place'];
      await killAt(engine, phaseOf('k8s-work-1', 'join'), ...roll);
      assert.equal(outcomesOf({ stdout: await engine.exits(0, ...roll, '--json') })['k8s-work-4'], 'updated');
      assert.deepEqual(skew.violations, []);
      assert.deepEqual(skew.versions, { kubelets: [NEW], servers: [NEW] });
    });

    it('restarted no machine, and a preview shows no change', async () => {
      assert.deepEqual(generations(engine), built);
      const downs = engine.lab.world.events
        .all()
        .slice(since)
        .filter(({ type }) => type === 'machine.down');
      assert.deepEqual(downs, []);
      await assertNoChange(engine);
      await assertInvariants(engine);
    });
  });
}
