import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { nearExpiry } from '../../../driver/engine/access/expiry';
import { ageCertificates, credentialsOf } from '../../support/aged-certificates';
import { generations, release, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { findingsOf } from '../../support/run-events';

const NODE = 'k8s-ctrl-1';

/** Needs a single node with Talos 1.13 and no safety monitor. Leaves it with Talos 1.14, and no change pending. */
export function testSecondYear(engine: EngineLab): void {
  describe('in its second year', () => {
    it('keeps its VMs when its images become qcow2', async () => {
      const before = generations(engine);
      setKey(engine, 'talos.imageFormat', 'qcow2');
      assert.match(await engine.exits(0, 'up'), /recreated VM template template-/);
      assert.deepEqual(generations(engine), before);
    });

    it('starts on day 370 after it was off, and then advises renewing its certificates', async () => {
      await engine.exits(0, 'shutdown', '--yes');
      await ageCertificates(engine, 370);
      assert.doesNotMatch(await engine.exits(1, 'status'), /secrets rotate/);
      await engine.exits(0, 'start');
      assert.match(await engine.exits(1, 'status'), /certificates of this stack expired on[^]*secrets rotate/);
    });

    it('is upgraded on day 370, with a warning about the newer etcd', async () => {
      for (const kind of ['kubeconfig', 'talosconfig']) await engine.exits(0, kind, `fresh.${kind}`);
      const [kubeconfig, talosconfig] = ['kubeconfig', 'talosconfig'].map((kind) =>
        readFileSync(join(engine.project, `fresh.${kind}`), 'utf8'),
      );
      assert.equal(nearExpiry({ kubeconfig, talosconfig }), undefined);
      const nodes = await engine.runWith({}, 'kubectl', '--kubeconfig', 'fresh.kubeconfig', 'get', 'nodes');
      assert.equal(nodes.code, 0, nodes.output);
      await release(engine, 'v1.14.8');
      const stdout = await engine.exits(0, 'roll', '--yes', '--json');
      assert.ok(
        findingsOf({ stdout }).some(({ code }) => code === 'etcd-no-way-back'),
        stdout,
      );
      assert.equal(talosVersions(engine)[NODE], 'v1.14.8');
      assert.equal(nearExpiry(await credentialsOf(engine)), undefined);
    });

    it('refuses the way back to the older etcd', async () => {
      const before = generations(engine);
      assert.match(await engine.exits(2, 'rollback', NODE, '--yes'), /etcd .*3\.7/);
      assert.deepEqual(generations(engine), before);
    });
  });
}
