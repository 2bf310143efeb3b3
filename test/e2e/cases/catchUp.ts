import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generations, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertBlocked } from '../../support/lab-suite';
import { testAddress } from '../../support/network';
import { rawStack } from '../../support/stack-files';

/** Needs a cluster without a pending change, and leaves it with another worker. @param base that of the lab. */
export function testCatchUp(engine: EngineLab, base: number): void {
  describe('the printed advice for a stale folder', () => {
    it('lets it take over a worker that another one has added, and keeps its settings', async () => {
      const [state, text] = [join(engine.project, 'old.json'), readFileSync(engine.stackFile)];
      const { rollout, cilium } = rawStack(engine.stackFile);
      await engine.pulumiSucceeds('stack', 'export', '--file', state);
      setKey(engine, 'nodes.k8s-work-20', {
        role: 'worker',
        vmId: 8020,
        host: 'thor',
        address: testAddress(base, '67.50'),
      });
      await engine.exits(0, 'up');
      await engine.pulumiSucceeds('stack', 'import', '--file', state);
      writeFileSync(engine.stackFile, text);
      const before = generations(engine);

      assert.match(await assertBlocked(engine, 'stale-state', 'plan'), /k8s-work-20.*catch-up/);
      const [advice = ''] = /npx prox-ops talosconfig .*/.exec(await engine.exits(4, 'catch-up')) ?? [];
      for (const [program, ...words] of advice.split(' && ').map((line) => line.split(' ')))
        if (program === 'npx') await engine.exits(0, ...words.slice(1));
        else assert.equal((await engine.runWith({}, program!, ...words)).code, 0);
      assert.ok(!existsSync(join(engine.project, 'adopt.talosconfig')));
      await engine.exits(0, 'up');

      const now = rawStack(engine.stackFile);
      assert.deepEqual([now['rollout'], now['cilium']], [rollout, cilium]);
      assert.match(await engine.exits(0, 'status'), /k8s-work-20[^]*All nodes are up to date/);
      assert.deepEqual(generations(engine), before);
    });
  });
}
