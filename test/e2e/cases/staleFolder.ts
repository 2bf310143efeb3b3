import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generations, release, rollAt } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertBlocked } from '../../support/lab-suite';
import { QUICK_ROLL } from '../../support/rollout-cluster';
import { outcomesOf } from '../../support/run-events';

const NODE = 'k8s-work-1';

/** Needs nodes with Talos v1.12.4. Leaves a rollout of v1.12.5 that only k8s-work-1 has got. */
export function testStaleFolder(engine: EngineLab): void {
  describe('two people with one cluster', () => {
    const oldState = () => join(engine.project, 'old.json');
    let oldStackFile: Buffer;

    before(async () => {
      oldStackFile = readFileSync(engine.stackFile);
      await engine.pulumiSucceeds('stack', 'export', '--file', oldState());
    });

    it('cannot run at once: the second run exits with 5 and names the first', async () => {
      await release(engine, 'v1.12.5');
      const before = generations(engine);
      const { finished } = await rollAt(engine, NODE, 'drain');
      assert.match(await engine.exits(5, ...QUICK_ROLL, '--nodes', 'k8s-work-2'), /\S+@\S+ \(pid \d+\)/);
      assert.deepEqual(outcomesOf(await finished), { [NODE]: 'replaced' });
      assert.equal(generations(engine)['k8s-work-2'], before['k8s-work-2']);
      await assertInvariants(engine);
    });

    it('change nothing from a folder with an older state, until catch-up has read the newer release', async () => {
      await engine.pulumiSucceeds('stack', 'import', '--file', oldState());
      writeFileSync(engine.stackFile, oldStackFile);
      const before = generations(engine);

      assert.match(await assertBlocked(engine, 'stale-state', 'plan'), /k8s-work-1.*v1\.12\.5.*catch-up/);
      for (const command of [['up'], ['roll', '--replace', NODE]])
        assert.match(await engine.exits(2, ...command, '--yes'), /k8s-work-1.*v1\.12\.5[^]*catch-up/);
      await engine.exits(0, 'catch-up');
      assert.deepEqual(generations(engine), before);
    });
  });
}
