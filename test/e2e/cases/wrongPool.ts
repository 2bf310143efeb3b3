import assert from 'node:assert/strict';
import { generations, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { placeOnlyCopy, replicasByNode } from '../../support/linstor-replicas';
import { replacingVmOf } from '../../support/rollout-cluster';

const NODE = 'k8s-work-3';

/** Needs a cluster that matches its stack file. Leaves the only copy of an unused volume on k8s-work-3. */
export function testWrongPool(engine: EngineLab, base: number): void {
  describe('a stack file that names a storage pool which does not exist', () => {
    /** With `prox-ops up`, a policy would refuse that pool. */
    async function applyStoragePool(pool: string): Promise<void> {
      setKey(engine, 'linstor.storagePool', pool);
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
    }
    after(() => applyStoragePool('lvm-thick'));

    it('I9 does not let a direct pulumi up delete the last copy of a volume', async () => {
      await placeOnlyCopy(base, 'albums', NODE);
      await applyStoragePool('lvm-thik');
      const before = generations(engine);
      // LINSTOR cannot move the replica and only logs a warning.
      engine.lab.faults.set('evacuation-no-capacity');
      const up = engine.pulumiFails('up', '--yes', '--skip-preview', ...(await replacingVmOf(engine, NODE)));
      assert.match(await up.finally(() => engine.lab.faults.clear()), /lvm-thik/);
      assert.deepEqual(generations(engine), before);
      assert.ok((await replicasByNode(base)).get(NODE)?.includes('albums'));
      await assertInvariants(engine);
    });
  });
}
