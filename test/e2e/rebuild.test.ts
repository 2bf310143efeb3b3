import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { bundleText, readBundle } from '../../driver/features/secrets/bundle';
import { clusterVms, killAfter, setKey, withEdits } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { useCluster } from '../support/lab-suite';
import {
  assertCredentialsWork,
  buildCluster,
  type Credentials,
  exportCredentials,
  stagesOf,
} from '../support/rebuilding';
import { someSecrets } from '../support/secrets-bundle';
import { resourcesOf } from '../support/state-secrets';
import { testSnapshotRebuild } from './cases/snapshotRebuild';
import { testVerify } from './cases/verify';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
describe('a cluster of six nodes', () => {
  // Short limits, because lost volumes never become healthy.
  const engine = useCluster({
    base: 150,
    nodes: NODES,
    rollout: { healthTimeout: 60, healthTries: 1, healthPasses: 2, healthCheckTimeout: 15 },
  });
  let old: Credentials;

  before(async () => void (old = await exportCredentials(engine)));

  function machines(): string[] {
    return clusterVms(engine).map(({ name }) => name);
  }

  /** Checks the invariants, then disarms the monitor, because the cluster is destroyed on purpose. */
  async function disarmMonitor(): Promise<void> {
    await assertInvariants(engine);
    engine.lab.monitor.disarm();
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
    assert.equal(machines().filter((name) => NODES.includes(name)).length, NODES.length);
    await assertInvariants(engine);
  }

  function assertNoSecretIn(text: string, copy: string): void {
    const read = readBundle(readFileSync(copy, 'utf8'));
    assert.ok('bundle' in read);
    const { cluster, secrets, trustdinfo, certs } = read.bundle;
    const keys = Object.values(certs).map(({ key }) => key);
    for (const secret of [cluster.secret, secrets.bootstraptoken, trustdinfo.token, ...keys])
      assert.equal(text.includes(secret), false);
  }

  describe('is verified', () => testVerify(engine));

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

    it('deletes the Talos secrets only with both the variable and the name of the cluster', async () => {
      const variable = { TALOS_DESTROY_SECRETS: '1' };
      await assertRefused(engine.proxOpsWith(variable, 'destroy', '--yes'), /--lose-secrets prox-ops/);
      await assertRefused(engine.proxOpsWith(variable, 'destroy', '--yes', '--lose-secrets', 'other'), /found other/);
      await assertRefused(engine.proxOps('destroy', '--yes', '--lose-secrets', 'prox-ops'), /TALOS_DESTROY_SECRETS=1/);
    });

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
      for (const name of NODES.slice(0, 3)) faults.set('talos-unreachable', name);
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
      const copy = join(engine.project, 'kept.yaml');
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
      await assertCredentialsWork(engine, old, NODES);
      assert.equal(existsSync(record), false);
      await assertInvariants(engine);
      const again = await engine.proxOps('rebuild', '--yes');
      assert.match(again.output, /Nothing to rebuild/);
    });
  });

  testSnapshotRebuild(engine, NODES, () => old);

  describe('is destroyed for good', () => {
    it('skips the VM on an offline host, and destroys it once the host answers', async () => {
      await disarmMonitor();
      const { faults } = engine.lab;
      faults.set('host-offline', 'thor');
      const first = await engine.proxOps('destroy', '--yes');
      assert.equal(first.code, 4, first.output);
      assert.match(first.output, /k8s-work-1-vm.*thor/);
      assert.match(first.output, /snapshot was saved and verified: /);
      assert.deepEqual(
        machines().filter((name) => NODES.includes(name)),
        ['k8s-work-1'],
      );
      faults.clear();
      const second = await engine.proxOps('destroy', '--yes');
      assert.equal(second.code, 0, second.output);
      assert.match(second.output, /will use the earlier snapshot/);
      assert.deepEqual(machines(), []);
    });

    it('gets only its secrets back from a whole copy, and protects them', async () => {
      const copy = join(engine.project, 'kept.yaml');
      const lost = await engine.proxOpsWith(
        { TALOS_DESTROY_SECRETS: '1' },
        'destroy',
        '--yes',
        '--lose-secrets',
        'prox-ops',
      );
      assert.equal(lost.code, 0, lost.output);
      const none = await engine.proxOps('rebuild', '--yes');
      assert.equal(none.code, 2, none.output);
      assert.match(none.output, /Talos secrets/);
      const cut = join(engine.project, 'cut.yaml');
      writeFileSync(cut, readFileSync(copy, 'utf8').slice(0, 200));
      await engine.exits(2, 'secrets', 'import', cut);
      assertNoSecretIn(await engine.exits(0, 'secrets', 'import', copy), copy);
      await engine.exits(0, 'secrets', 'import', copy);
      await engine.exits(0, 'secrets', 'check', copy);
      const kept = resourcesOf(await engine.pulumiSucceeds('stack', 'export')).filter(({ protect }) => protect);
      assert.deepEqual([kept.map(({ type }) => type), machines()], [['talos:machine/secrets:Secrets'], []]);
    });
  });
});
