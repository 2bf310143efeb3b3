import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AppsV1Api, KubeConfig } from '@kubernetes/client-node';
import { generations, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertNoChange } from '../../support/lab-suite';
import { FIRST, operations, SPARE } from '../../support/owners-program';

/** Needs the owner's program. Disarms the monitor, and leaves a healthy cluster without k8s-work-3. */
export function testOwnersResources(engine: EngineLab): void {
  describe('in the commands for the cluster', () => {
    // It allows no outage of etcd.
    before(() => engine.lab.monitor.disarm());

    it('replaces a node, and keeps what has an input from its VM if that stays the same', async () => {
      const before = generations(engine);
      await engine.exits(0, 'roll', '--replace', FIRST, '--yes');
      const after = generations(engine);
      assert.deepEqual(
        Object.keys(after).filter((name) => after[name] !== before[name]),
        [FIRST],
      );
      assert.deepEqual(operations(engine), []);
    });

    it('has only the nodes in status, verify and orphans, and nothing to plan', async () => {
      await engine.exits(0, 'snapshot');
      await engine.exits(0, 'secrets', 'export', 'for-verify.yaml');
      for (const command of ['status', 'verify', 'orphans'])
        assert.doesNotMatch(await engine.exits(0, command, '--json'), /nas|"vm[iI]d": ?50\d/);
      await engine.exits(0, 'plan', '--exit-code');
    });

    it('drains the host of those VMs, and shuts the cluster down and starts it', async () => {
      await engine.exits(0, 'shutdown', '--yes');
      await engine.exits(0, 'start');
      await engine.exits(0, 'host', 'drain', 'thor', '--yes');
      await engine.exits(0, 'host', 'resume', 'thor');
    });

    it('removes a node together with the resources that the program has for it', async () => {
      setKey(engine, `nodes.${SPARE}`, undefined);
      const output = await engine.exits(0, 'roll', '--yes');
      for (const name of ['child', 'record']) assert.match(output, new RegExp(`${SPARE}-${name} .*will be deleted`));
      assert.deepEqual(operations(engine), [`delete ${SPARE}-8006`, `delete ${SPARE}-child`]);
      // These want a worker for each replica, and `rebuild` waits for a healthy cluster.
      const config = new KubeConfig();
      config.loadFromString(await engine.lab.parts.kubernetes.adminKubeconfig());
      const [apps, body] = [config.makeApiClient(AppsV1Api), [{ op: 'replace', path: '/spec/replicas', value: 2 }]];
      await apps.patchNamespacedDeployment({ namespace: 'shop', name: 'api', body });
      await apps.patchNamespacedStatefulSet({ namespace: 'data', name: 'db', body });
      await engine.exits(0, 'health', '--wait');
    });

    it('rotates the credentials, catches up, and restores a backup', async () => {
      await engine.exits(0, 'secrets', 'rotate', '--yes');
      await engine.exits(0, 'catch-up');
      writeFileSync(join(engine.project, 'key'), 'a passphrase for the archive', { mode: 0o600 });
      await engine.exits(0, 'backup', 'saved.age', '--passphrase-file', 'key');
      await engine.exits(0, 'restore', 'saved.age', '--passphrase-file', 'key');
      await assertNoChange(engine);
    });
  });
}
