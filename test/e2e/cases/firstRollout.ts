import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { generations, killAt, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { phaseOf } from '../../support/run-events';

/** The nodes that get another release. */
const REPLACED = ['k8s-ctrl-1', 'k8s-work-1'];
const RELEASE = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

type Properties = { clone?: { full: boolean }; access?: { plaintext: string } };
type Entry = { urn: string; inputs: Properties; outputs: Properties };

/** Needs a new cluster with three control planes, whose k8s-work-1 is on LVM-thin. */
export function testFirstRollout(engine: EngineLab): void {
  describe('the first rollout', () => {
    it('is not updated again by an up that finds nothing to change', async () => {
      await engine.exits(0, 'up');
      const { stdout } = await engine.pulumi(['stack', 'history', '--json']);
      assert.equal((JSON.parse(stdout) as object[]).length, 1);
    });

    it('is refused by the rollout lease in pulumi up --skip-preview', async () => {
      setKey(engine, 'releases.b', RELEASE);
      for (const node of REPLACED) setKey(engine, `nodes.${node}.release`, 'b');
      const before = generations(engine);
      const up = await engine.pulumi(['up', '--yes', '--skip-preview'], runEnvironment({ planOnly: true }));
      assert.notEqual(up.code, 0);
      assert.match(up.output, /rollout lease/);
      assert.deepEqual(generations(engine), before);
    });

    it('is refused by a policy before a node is touched', async () => {
      const before = generations(engine);
      const settings = join(engine.project, 'Pulumi.lab.policies.json');
      writeFileSync(
        settings,
        JSON.stringify({ 'vm-tags': { required: ['backup-daily'] }, 'host-memory': { reserve: 262_000 } }),
      );
      const roll = await engine.proxOps('roll', '--yes');
      writeFileSync(settings, '{}');
      assert.equal(roll.code, 2, roll.output);
      assert.match(roll.output, /backup-daily/);
      // This policy needs the hosts of the stack file.
      assert.match(roll.output, /\b144 MiB/);
      assert.deepEqual(generations(engine), before);
    });

    it('I8 replaces both nodes in a second run after it was killed while it created a VM', async () => {
      const before = generations(engine);
      await killAt(engine, phaseOf('k8s-ctrl-1', 'create VM'), 'roll', '--yes');
      const again = await engine.proxOps('roll', '--yes');
      assert.equal(again.code, 0, again.output);
      const after = generations(engine);
      for (const node of Object.keys(before)) assert.equal(after[node] !== before[node], REPLACED.includes(node), node);
      for (const node of REPLACED) assert.equal(talosVersions(engine)[node], RELEASE.talos);
      await assertInvariants(engine);
    });

    it('has made a linked clone on LVM-thin and a copy on Ceph, and has credentials only in outputs', async () => {
      const { stdout } = await engine.pulumi(['stack', 'export', '--show-secrets']);
      const { resources } = (JSON.parse(stdout) as { deployment: { resources: Entry[] } }).deployment;
      const entry = (name: string) => resources.find(({ urn }) => urn.endsWith(`::${name}`))!;
      assert.equal(entry('k8s-work-1-vm').inputs.clone?.full, false);
      assert.match(engine.lab.parts.proxmox.hardware(8001)?.disks[0]?.volid ?? '', /^vms-ceph:vm-8001-disk-\d$/);
      for (const name of ['k8s-work-1-identity', 'k8s-work-1-drain', 'k8s-work-2-drain']) {
        assert.match(entry(name).inputs.access?.plaintext ?? '', /^"[\w-]{43}"$/);
        assert.ok(entry(name).outputs.access?.plaintext.includes('talosconfig'));
      }
    });

    it('leaves no change for a preview, neither of a replaced node nor of one that was only built', async () => {
      const preview = await engine.pulumi(['preview', '--expect-no-changes']);
      assert.equal(preview.code, 0, preview.output);
    });
  });
}
