import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import { driverRequests, writeDriverKubeconfig } from '../../support/driver-identity';
import { coreApi, generations, killAt, setKey, talosVersions } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { phaseOf } from '../../support/run-events';

/** The nodes that get another release. */
const REPLACED = ['k8s-ctrl-1', 'k8s-work-1'];
const RELEASE = { talos: 'v1.12.4', kubernetes: 'v1.34.1' };

type Properties = { clone?: { full: boolean }; access?: { plaintext: string } };
type Entry = { urn: string; type: string; inputs: Properties; outputs: Properties };

/**
 * Needs a new cluster with three control planes and a GPU worker, whose k8s-work-1 is on LVM-thin, and which audits the driver's user.
 * Leaves it healthy, with two nodes on the release of slot b.
 */
export function testFirstRollout(engine: EngineLab): void {
  describe('the first rollout', () => {
    /** Its commands have only the permissions of the driver's role meanwhile. */
    async function asDriver(act: () => Promise<void>): Promise<void> {
      const file = join(engine.project, 'driver.kubeconfig');
      await writeDriverKubeconfig(engine, file);
      engine.environment['PROX_OPS_KUBECONFIG'] = file;
      await act().finally(() => delete engine.environment['PROX_OPS_KUBECONFIG']);
      const { refused, unknown } = driverRequests(engine);
      assert.deepEqual({ refused, unknown }, { refused: [], unknown: [] });
    }

    async function entries(): Promise<Entry[]> {
      const stdout = await engine.pulumiSucceeds('stack', 'export', '--show-secrets');
      return (JSON.parse(stdout) as { deployment: { resources: Entry[] } }).deployment.resources;
    }

    it('is not updated again by an up that finds nothing to change', async () => {
      await engine.exits(0, 'up');
      const { stdout } = await engine.pulumi(['stack', 'history', '--json']);
      assert.equal((JSON.parse(stdout) as object[]).length, 1);
    });

    it('is refused by the rollout lease in pulumi up --skip-preview', async () => {
      setKey(engine, 'releases.b', RELEASE);
      for (const node of REPLACED) setKey(engine, `nodes.${node}.release`, 'b');
      const before = generations(engine);
      const up = await engine.pulumi(
        ['up', '--yes', '--skip-preview'],
        runEnvironment({ preview: { planOnly: true } }),
      );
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
      await pinnedVolume(engine, 'k8s-work-1');
      await asDriver(async () => {
        await killAt(engine, phaseOf('k8s-ctrl-1', 'create VM'), 'roll', '--yes');
        await engine.exits(0, 'roll', '--yes');
      });
      const after = generations(engine);
      for (const node of Object.keys(before)) assert.equal(after[node] !== before[node], REPLACED.includes(node), node);
      for (const node of REPLACED) assert.equal(talosVersions(engine)[node], RELEASE.talos);
      await assertInvariants(engine);
    });

    it('can be inspected with only the permissions of the driver’s role', () =>
      asDriver(async () => {
        for (const command of ['status', 'orphans']) await engine.exits(0, command);
        const verify = await engine.proxOps('verify', '--json');
        assert.ok(verify.code === 0 || verify.code === 2, verify.output);
      }));

    it('keeps the add-ons in the state', async () => {
      const types = (await entries()).map(({ type }) => type);
      for (const kind of [
        'core/v1:ServiceAccount',
        'rbac.authorization.k8s.io/v1:ClusterRole',
        'node.k8s.io/v1:RuntimeClass',
      ])
        assert.ok(types.includes(`kubernetes:${kind}`), kind);
    });

    it('has made a linked clone on LVM-thin and a copy on Ceph, and has credentials only in outputs', async () => {
      const resources = await entries();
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

/** Creates a pod with a claim that stays on its node during a drain, so the driver has to look up its volume. */
async function pinnedVolume(engine: EngineLab, node: string): Promise<void> {
  const core = await coreApi(engine);
  const metadata = { name: 'pinned', namespace: 'default' };
  const resources = { requests: { storage: '1Gi' } };
  await core.createNamespacedPersistentVolumeClaim({
    namespace: 'default',
    body: { metadata, spec: { accessModes: ['ReadWriteOnce'], storageClassName: '', resources } },
  });
  const annotations = { 'kubernetes.io/config.mirror': 'by-hand' };
  await core.createNamespacedPod({
    namespace: 'default',
    body: {
      metadata: { ...metadata, annotations },
      spec: {
        nodeName: node,
        containers: [{ name: 'main', image: 'example.net/pinned:1' }],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'pinned' } }],
      },
    },
  });
}
