import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { bundleText, readBundle } from '../../driver/features/secrets/bundle';
import { clusterVms, powerCut, waitForOutput } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { buildCluster, exportCredentials, assertCredentialsWork, type Credentials } from '../support/rebuilding';
import { someSecrets } from '../support/secrets-bundle';
import { assertInvariants } from '../support/invariants';
import { testVerify } from './verifyCases';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];
describe('a cluster of six nodes', () => {
  let engine: EngineLab;
  let old: Credentials;

  before(async () => {
    engine = await EngineLab.start({ base: 150, nodes: NODES });
    await buildCluster(engine, 'up');
    old = await exportCredentials(engine);
  });

  after(async () => {
    await engine?.close();
  });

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

  describe('is verified', () => testVerify(() => engine));

  describe('is destroyed and rebuilt as the same cluster', () => {
    it('does nothing without a terminal and without --yes', async () => {
      await assertRefused(engine.proxOps('destroy'), /Pass --yes/);
    });

    it('refuses an invalid, truncated or foreign copy of the secrets before it deletes a VM', async () => {
      const copy = join(engine.project, 'copy.yaml');
      const exported = await engine.proxOps('secrets', 'export', copy);
      assert.equal(exported.code, 0, exported.output);
      assert.equal(statSync(copy).mode & 0o777, 0o600);
      assertNoSecretIn(exported.output, copy);
      const whole = readFileSync(copy, 'utf8');
      const bad: [string, RegExp][] = [
        [whole.slice(0, whole.length - 100), /copy\.yaml has a wrong checksum.*truncated/],
        [
          bundleText(await someSecrets()),
          /copy\.yaml has the secrets of another cluster \(OS authority \w+, not \w+\)/,
        ],
        ['nonsense', /copy\.yaml is not a complete secrets\.yaml/],
      ];
      for (const [text, message] of bad) {
        writeFileSync(copy, text);
        await assertRefused(engine.proxOps('destroy', '--yes', '--secrets-copy', copy), message);
        const checked = await engine.proxOps('secrets', 'check', copy);
        assert.equal(checked.code, 2, checked.output);
        assert.match(checked.output, message);
      }
      rmSync(copy);
    });

    it('deletes the Talos secrets only with both the variable and the name of the cluster', async () => {
      const variable = { TALOS_DESTROY_SECRETS: '1' };
      await assertRefused(engine.proxOpsWith(variable, 'destroy', '--yes'), /also needs --lose-secrets prox-ops/);
      await assertRefused(engine.proxOpsWith(variable, 'destroy', '--yes', '--lose-secrets', 'other'), /found other/);
      await assertRefused(engine.proxOps('destroy', '--yes', '--lose-secrets', 'prox-ops'), /TALOS_DESTROY_SECRETS=1/);
    });

    it('deletes nothing when a foreign VM has the id of a node', async () => {
      const { faults } = engine.lab;
      engine.lab.monitor.disarm();
      faults.set('vm-id-reused', 'k8s-work-3');
      const { code, output } = await engine.proxOps('destroy', '--yes');
      assert.equal(code, 2, output);
      assert.match(output, /VM 8006: it is .*, not k8s-work-3/);
      assert.equal(machines().includes('k8s-ctrl-1'), true);
    });

    it('finishes after a kill, without Kubernetes, LINSTOR and Talos and with a VM already removed', async () => {
      const { faults, parts } = engine.lab;
      engine.lab.monitor.disarm();
      faults.clear('vm-id-reused');
      parts.proxmox.byHand.remove(8006, { keepDisks: true });
      faults.set('kubernetes-api-down');
      faults.set('linstor-unreachable');
      for (const name of NODES.slice(0, 3)) faults.set('talos-unreachable', name);
      const driver = engine.begin('destroy', '--yes');
      await waitForOutput(driver, /its VM was deleted/);
      powerCut(driver);
      assert.notEqual(machines().length, 0);
      const { code, output } = await engine.proxOps('destroy', '--yes', '--reason', 'rehearsal');
      assert.equal(code, 0, output);
      assert.match(output, /Kubernetes: skipped/);
      assert.match(output, /LINSTOR: skipped/);
      assert.match(output, /No final etcd snapshot could be saved: k8s-ctrl-1/);
      assert.deepEqual(machines(), []);
      faults.clear();
      const copies = readdirSync(join(engine.project, '.prox-ops', 'secrets'));
      assert.equal(copies.length, 1);
      const copy = join(engine.project, '.prox-ops', 'secrets', copies[0] ?? '');
      assert.equal(statSync(copy).mode & 0o777, 0o600);
      assertNoSecretIn(output, copy);
      const checked = await engine.proxOps('secrets', 'check', copy);
      assert.equal(checked.code, 0, checked.output);
    });

    it('has nothing left to destroy', async () => {
      const again = await engine.proxOps('destroy', '--yes');
      assert.equal(again.code, 0, again.output);
      assert.match(again.output, /Nothing to destroy/);
    });

    it('deletes the disk of the removed VM as an orphan, but not while a host is offline or without --yes', async () => {
      const { faults } = engine.lab;
      const left = /orphan +│ (\S+:\S*vm-8006-disk-0)/;
      // Another Proxmox cluster may use a shared storage.
      const orphans = (...more: string[]) => engine.proxOps('orphans', '--exclusive', 'vms-ceph', ...more);
      assert.match((await engine.proxOps('orphans')).output, /vm-8006-disk-0 is not deleted\..*--exclusive vms-ceph/);
      const listed = await orphans();
      assert.equal(listed.code, 0, listed.output);
      assert.match(listed.output, left);
      faults.set('host-offline', 'thor');
      const silent = await orphans('--delete', '--yes');
      assert.equal(silent.code, 2, silent.output);
      assert.match(silent.output, /unknown +│ \S+vm-8006-disk-0/);
      assert.match(silent.output, /Nothing was deleted/);
      faults.clear();
      const unconfirmed = await orphans('--delete');
      assert.equal(unconfirmed.code, 1, unconfirmed.output);
      assert.match((await orphans()).output, left);
      const removed = await orphans('--delete', '--yes');
      assert.equal(removed.code, 0, removed.output);
      assert.match(removed.output, /deleted \S+vm-8006-disk-0 on \w+/);
      assert.match((await orphans()).output, /^No orphans\.$/m);
    });

    it('resumes a killed rebuild, and the old credentials work again', async () => {
      const driver = engine.begin('rebuild', '--yes');
      await waitForOutput(driver, /its new VM was created/);
      powerCut(driver);
      const record = join(engine.project, '.prox-ops', 'rebuild', 'lab.json');
      assert.equal(statSync(record).mode & 0o777, 0o600);
      const output = await buildCluster(engine, 'rebuild', '--yes');
      assert.match(output, /Kubernetes CA: matches the secrets/);
      assert.match(output, /old kubeconfig: works: 6 nodes/);
      assert.match(output, /old talosconfig: works: v1\.11\.3/);
      assert.match(output, /Flux: (\d+) of \1 ready/);
      assert.match(output, /LINSTOR: all replicas are present for \d+ volume/);
      await assertCredentialsWork(engine, old, NODES);
      assert.equal(existsSync(record), false);
      await assertInvariants(engine);
      const again = await engine.proxOps('rebuild', '--yes');
      assert.match(again.output, /Nothing to rebuild/);
    });

    it('skips the VM on an offline host, and destroys it once the host answers', async () => {
      await disarmMonitor();
      const { faults } = engine.lab;
      faults.set('host-offline', 'thor');
      const first = await engine.proxOps('destroy', '--yes');
      assert.equal(first.code, 4, first.output);
      assert.match(first.output, /k8s-work-1-vm: It was not deleted: thor does not answer/);
      assert.match(first.output, /snapshot saved and verified: /);
      assert.deepEqual(
        machines().filter((name) => NODES.includes(name)),
        ['k8s-work-1'],
      );
      faults.clear();
      const second = await engine.proxOps('destroy', '--yes');
      assert.equal(second.code, 0, second.output);
      assert.deepEqual(machines(), []);
    });

    it('restores deleted secrets from a copy', async () => {
      const [name = ''] = readdirSync(join(engine.project, '.prox-ops', 'secrets'));
      const copy = join(engine.project, '.prox-ops', 'secrets', name);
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
      assert.match(none.output, /has no Talos secrets/);
      const imported = await engine.proxOps('secrets', 'import', copy);
      assert.equal(imported.code, 0, imported.output);
      assertNoSecretIn(imported.output, copy);
      const checked = await engine.proxOps('secrets', 'check', copy);
      assert.equal(checked.code, 0, checked.output);
    });
  });
});
