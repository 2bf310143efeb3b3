import assert from 'node:assert/strict';
import { planNewRelease } from '../../support/data-cluster';
import { cordoned, killAt, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { loosenBudgets } from '../../support/loose-budgets';
import { QUICK_ROLL } from '../../support/rollout-cluster';
import { phaseOf } from '../../support/run-events';

const PARALLEL = ['--parallel', '2', '--strategy', 'replace'];
const RELEASE = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

/** Needs two among these workers that share no volume. Leaves them pinned to slot b, and looser disruption budgets. */
export function testParallel(engine: EngineLab, workers: string[]): void {
  describe('roll --parallel', () => {
    // The safety monitor does not learn from the driver how many workers may be out of service.
    before(() => engine.lab.monitor.allowWorkersOut(2));
    after(() => engine.lab.monitor.allowWorkersOut(1));

    async function inProgress(): Promise<string[]> {
      const { lease } = JSON.parse((await engine.proxOps('status', '--json')).stdout);
      return ((lease?.inProgress ?? []) as { node: string }[]).map(({ node }) => node).sort();
    }

    it('finishes both nodes in a second run after a kill while a VM is created', async () => {
      await loosenBudgets(engine);
      setKey(engine, 'releases.b', RELEASE);
      const undo = new Map(workers.map((name) => [name, planNewRelease(engine, name)]));
      const plan = await engine.exits(0, 'plan', '--json', ...PARALLEL);
      const { batches } = JSON.parse(plan) as { batches: { nodes: string[] }[] };
      const pair = batches.find(({ nodes }) => nodes.length === 2)?.nodes ?? assert.fail(plan);
      for (const [name, stay] of undo) if (!pair.includes(name)) stay();

      await killAt(engine, phaseOf(pair[0]!, 'create VM'), ...QUICK_ROLL, ...PARALLEL);
      assert.deepEqual(await inProgress(), pair.toSorted());
      const { stdout } = await engine.proxOps('unlock');
      for (const name of pair) assert.match(stdout, new RegExp(`${name}\\b`));

      await engine.exits(0, 'roll', '--yes', ...PARALLEL);
      for (const name of pair) assert.equal(talosVersions(engine)[name], RELEASE.talos);
      for (const name of workers) assert.equal(await cordoned(engine, name), false, name);
      assert.deepEqual(await inProgress(), []);
      await engine.exits(0, 'health');
      await assertInvariants(engine);
    });
  });
}
