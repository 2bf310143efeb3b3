import assert from 'node:assert/strict';
import { killAt, objectIds, release, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { phaseOf } from '../../support/run-events';

const ONLY = 'k8s-ctrl-1';

/** No other machine has the data of etcd. The safety monitor must be off, because it allows no outage of etcd. */
export function testOnlyControlPlane(engine: EngineLab): void {
  describe('its only control plane', () => {
    it('continues its replacement after a kill while the new VM is created', async () => {
      const objects = await objectIds(engine);
      setKey(engine, 'rollout.strategy', 'replace');
      setKey(engine, 'rollout.rollback', undefined);
      setKey(engine, `nodes.${ONLY}.hardware.memory`, 14_336);
      await killAt(engine, phaseOf(ONLY, 'create VM'), 'roll', '--yes', '--nodes', ONLY);
      await engine.exits(0, 'roll', '--yes', '--nodes', ONLY);
      assert.deepEqual(await objectIds(engine), objects);
      await engine.exits(0, 'health');
      assert.deepEqual(JSON.parse(await engine.exits(0, 'status', '--json')).differences, []);
    });

    it('rolls it back if the API server of its new VM never starts', async () => {
      const objects = await objectIds(engine);
      await release(engine, 'v1.12.4');
      engine.lab.faults.set('api-server-crashes', ONLY, 1);
      const options = ['--nodes', ONLY, '--strategy', 'replace', '--set', 'rollout.nodeReadyTimeout=45'];
      const { code, output } = await engine.proxOps('roll', '--yes', ...options);
      assert.equal(code, 3, output);
      assert.equal(talosVersions(engine)[ONLY], 'v1.11.3');
      assert.deepEqual(await objectIds(engine), objects);
      await engine.exits(0, 'rollback', ONLY, '--clear');
    });
  });
}
