import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generations, release, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertBlocked } from '../../support/lab-suite';

const NODE = 'k8s-work-1';

/** Needs nodes with Talos v1.12.4, and leaves two workers with v1.12.5. */
export function testStaleFolder(engine: EngineLab): void {
  describe('a folder whose state is older than the cluster', () => {
    /** Afterwards, the state and the stack file are as they were. */
    async function inOtherFolder(act: () => Promise<unknown>): Promise<void> {
      const [state, stackFile] = [join(engine.project, 'old.json'), readFileSync(engine.stackFile)];
      assert.equal((await engine.pulumi(['stack', 'export', '--file', state])).code, 0);
      await act();
      assert.equal((await engine.pulumi(['stack', 'import', '--file', state])).code, 0);
      writeFileSync(engine.stackFile, stackFile);
    }

    it('changes nothing, and names the newer release', async () => {
      await inOtherFolder(async () => {
        await release(engine, 'v1.12.5');
        await engine.exits(0, 'roll', '--yes', '--nodes', NODE);
      });
      const before = generations(engine);

      assert.match(await assertBlocked(engine, 'stale-state', 'plan'), /k8s-work-1.*v1\.12\.5.*catch-up/);
      for (const command of [['up'], ['roll', '--replace', NODE]])
        assert.match(await engine.exits(2, ...command, '--yes'), /k8s-work-1.*v1\.12\.5[^]*catch-up/);
      assert.deepEqual(generations(engine), before);
    });

    it('continues the rollout of the other folder after catch-up', async () => {
      const before = generations(engine);
      await engine.exits(0, 'catch-up');
      await engine.exits(0, 'roll', '--yes', '--nodes', NODE, 'k8s-work-2');
      assert.equal(generations(engine)[NODE], before[NODE]);
      assert.equal(talosVersions(engine)['k8s-work-2'], 'v1.12.5');
    });
  });
}
