import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { bundleText } from '../../../driver/features/secrets/bundle';
import { clusterVms, killAfter, setKey, withEdits } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import {
  assertCredentialsWork,
  assertNoSecretIn,
  buildCluster,
  type Credentials,
  stagesOf,
} from '../../support/rebuilding';
import { someSecrets } from '../../support/secrets-bundle';

/** Needs a healthy cluster of three control planes and three workers, and leaves a rebuilt one. */
export function testEmptyRebuild(engine: EngineLab, nodes: string[], credentials: () => Credentials): void {
  function machines(): string[] {
    return clusterVms(engine).map(({ name }) => name);
  }

  async function assertRefused(
    refused: Promise<{ code: number | null; output: string }>,
    message: RegExp,
  ): Promise<void> {
    const before = engine.lab.world.events.all().filter(({ type }) => type === 'vm.deleted').length;
    const { code, output } = await refused;
    assert.match(output, message);
    assert.notEqual(code, 0, output);
    assert.equal(engine.lab.world.events.all().filter(({ type }) => type === 'vm.deleted').length, before);
    assert.equal(machines().filter((name) => nodes.includes(name)).length, nodes.length);
    await assertInvariants(engine);
  }

  describe('is destroyed and rebuilt as the same cluster', () => {
    it('does nothing without a terminal and without --yes', async () => {
      await assertRefused(engine.proxOps('destroy'), /--yes/);
    });

    it('refuses a truncated or foreign copy of the secrets before it deletes a VM', async () => {
      const copy = join(engine.project, 'copy.yaml');
      const exported = await engine.proxOps('secrets', 'export', copy);
      assert.equal(exported.code, 0, exported.output);
      assert.equal(statSync(copy).mode & 0o777, 0o600);
      assertNoSecretIn(exported.output, copy);
      const whole = readFileSync(copy, 'utf8');
      writeFileSync(copy, whole.slice(0, whole.length - 100));
      await assertRefused(engine.proxOps('destroy', '--yes', '--secrets-copy', copy), /copy\.yaml .*checksum/);
      writeFileSync(copy, bundleText(await someSecrets()));
      await assertRefused(engine.proxOps('destroy', '--yes', '--secrets-copy', copy), /copy\.yaml .*another cluster/);
      for (const command of ['check', 'import'])
        assert.match(await engine.exits(2, 'secrets', command, copy), /another cluster/);
      rmSync(copy);
    });

    it('deletes nothing while etcd answers and its snapshot cannot be saved', async () => {
      const file = join(engine.project, 'no-folder');
      writeFileSync(file, '');
      await withEdits(engine, async () => {
        setKey(engine, 'rollout.snapshotDirectory', join(file, 'snapshots'));
        await assertRefused(engine.proxOps('destroy', '--yes'), /Nothing was deleted[^]*destroy --lose-etcd/);
      });
      rmSync(file);
    });

    it('does not delete the Talos secrets for the name of the cluster alone', () =>
      assertRefused(engine.proxOps('destroy', '--yes', '--lose-secrets', 'prox-ops'), /TALOS_DESTROY_SECRETS=1/));

    it('deletes nothing when a foreign VM has the id of a node', async () => {
      const { faults } = engine.lab;
      engine.lab.monitor.disarm();
      faults.set('vm-id-reused', 'k8s-work-3');
      const { code, output } = await engine.proxOps('destroy', '--yes');
      assert.equal(code, 2, output);
      assert.match(output, /VM 8006 is not k8s-work-3 of this cluster: it is accounting-db-8006/);
      assert.equal(machines().includes('k8s-ctrl-1'), true);
    });

    it('finishes after a kill, without Kubernetes, LINSTOR and Talos and with a VM already removed', async () => {
      const { faults, parts } = engine.lab;
      engine.lab.monitor.disarm();
      faults.clear('vm-id-reused');
      // A node's VM, and the foreign one.
      for (const vmid of [8005, 8006]) parts.proxmox.byHand.remove(vmid, { keepDisks: true });
      faults.set('kubernetes-api-down');
      faults.set('linstor-unreachable');
      for (const name of nodes.slice(0, 3)) faults.set('talos-unreachable', name);
      assert.match(await engine.exits(2, 'destroy', '--yes'), /destroy --lose-etcd/);
      await killAfter(engine, 'vm.deleted', 'destroy', '--yes', '--lose-etcd');
      assert.notEqual(machines().length, 0);
      const { code, output } = await engine.proxOps('destroy', '--yes', '--lose-etcd', '--reason', 'rehearsal');
      assert.equal(code, 0, output);
      assert.match(output, /Kubernetes: skipped/);
      assert.match(output, /LINSTOR: skipped/);
      assert.deepEqual(machines(), []);
      faults.clear();
      assert.equal(existsSync(join(privateFolder(engine.project), 'secrets')), false, 'no copy of the secrets is left');
      const copy = join(engine.project, 'after.yaml');
      await engine.exits(0, 'secrets', 'export', copy);
      assertNoSecretIn(output, copy);
    });

    it('has nothing left to destroy', async () => {
      const again = await engine.proxOps('destroy', '--yes');
      assert.equal(again.code, 0, again.output);
      assert.match(again.output, /Nothing to destroy/);
    });

    it('lists the disks that have the id of a node, and deletes none: one is that of a foreign VM', async () => {
      await engine.exits(0, 'orphans', '--exclusive', 'vms-ceph', '--delete', '--yes');
      const listed = await engine.exits(0, 'orphans');
      for (const id of [8005, 8006]) assert.match(listed, new RegExp(`stale +│ vms-ceph:vm-${id}-disk-0`));
    });

    it('deletes no cloud-init drive that such a VM has left, and names the command that does', async () => {
      const { site, console } = engine.lab.parts.proxmox;
      const output = await engine.exits(1, 'up', '--yes');
      const [, named] = /run on baldar: pvesm free (\S+)/.exec(output) ?? assert.fail(output);
      const drives = site.volumes.list('vms-ceph', 'baldar').filter(({ volid }) => volid.endsWith('-cloudinit'));
      assert.ok(drives.some(({ volid }) => volid === named));
      for (const { volid } of drives) await console.run(['pvesm', 'free', volid], 'baldar');
    });

    it('does not give the data disks to an empty cluster unasked', async () => {
      for (const command of ['rebuild', 'up'])
        assert.match(await engine.exits(2, command, '--yes'), new RegExp(`earlier cluster[^]*${command} --empty`));
      assert.deepEqual(machines(), []);
    });

    it('resumes a killed rebuild, and the old credentials work again', async () => {
      await killAfter(engine, 'vm.started', 'rebuild', '--yes', '--empty');
      const record = join(engine.project, '.prox-ops', 'rebuild', 'lab.json');
      assert.equal(statSync(record).mode & 0o777, 0o600);
      const stdout = await buildCluster(engine, 'rebuild', '--yes', '--json');
      assert.deepEqual(
        stagesOf({ stdout }).map(({ stage }) => stage),
        ['cluster', 'identity', 'workloads'],
      );
      for (const file of ['kubeconfig', 'talosconfig']) assert.match(stdout, new RegExp(`old ${file}: works`));
      await assertCredentialsWork(engine, credentials(), nodes);
      assert.equal(existsSync(record), false);
      await assertInvariants(engine);
      const again = await engine.proxOps('rebuild', '--yes');
      assert.match(again.output, /Nothing to rebuild/);
    });
  });
}
