import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CoordinationV1Api, KubeConfig } from '@kubernetes/client-node';
import { readBundle } from '../../../driver/features/secrets/bundle';
import { clusterVms, cordoned, coreApi, killAfter, killAtEvent } from '../../support/engine-cluster';
import type { EngineLab, Finished } from '../../support/engine-lab';
import { snapshotOf } from '../../support/foreign-snapshot';
import { assertInvariants } from '../../support/invariants';
import { assertNoChange } from '../../support/lab-suite';
import {
  acceptOutdated,
  armedAgain,
  assertCredentialsWork,
  type Credentials,
  kubectl,
  loseDataDisks,
  recreateVolumes,
} from '../../support/rebuilding';

/** Needs a healthy cluster of three control planes and three workers, and leaves one. */
export function testSnapshotRebuild(engine: EngineLab, nodes: string[], credentials: () => Credentials): void {
  describe('is rebuilt from an etcd snapshot', () => {
    let old: Credentials;
    let snapshot: string;
    /** Volumes whose replicas were all on lost data disks, and the others. */
    let withoutDisk: string;
    let volumes: { lost: string[]; kept: string[] };

    before(async () => {
      snapshot = join(engine.project, 'etcd.db');
      old = credentials();
      await assertInvariants(engine);
      engine.lab.monitor.disarm();
      await simulateRollout();
      const saved = await engine.proxOps('snapshot', snapshot);
      assert.equal(saved.code, 0, saved.output);
    });

    /** A rollout saves its snapshots before an etcd member leaves, while the node is cordoned and the lease is held. */
    async function simulateRollout(): Promise<void> {
      const core = await coreApi(engine);
      await core.createNamespacedConfigMap({
        namespace: 'default',
        body: { metadata: { name: 'only-in-etcd' }, data: { said: 'by hand' } },
      });
      const room = { cpu: '8', memory: '16Gi', pods: '110' };
      await core.createNode({
        body: {
          metadata: { name: 'long-gone' },
          spec: { unschedulable: true },
          status: { capacity: room, allocatable: room },
        },
      });
      await kubectl(engine, old, 'cordon', 'k8s-ctrl-2');
      await kubectl(engine, old, 'annotate', 'node', 'k8s-ctrl-2', 'prox-ops.io/cordoned-by=run-of-before');
      await kubectl(
        engine,
        old,
        'annotate',
        'kustomization',
        'apps',
        '-n',
        'flux-system',
        'prox-ops.io/suspended-by=x',
      );
      const suspend = '{"spec":{"suspend":true}}';
      await kubectl(engine, old, 'patch', 'kustomization', 'apps', '-n', 'flux-system', '--type=merge', '-p', suspend);
      const config = new KubeConfig();
      config.loadFromString(readFileSync(old.kubeconfig, 'utf8'));
      await config.makeApiClient(CoordinationV1Api).createNamespacedLease({
        namespace: 'kube-system',
        body: {
          metadata: {
            name: 'prox-ops-rollout',
            annotations: {
              'prox-ops.io/run': 'run-of-before',
              'prox-ops.io/node': 'k8s-ctrl-2',
              'prox-ops.io/step': 'etcd',
            },
          },
          spec: { holderIdentity: 'other@elsewhere:1', leaseDurationSeconds: 30 },
        },
      });
    }

    function machines(): string[] {
      return clusterVms(engine).map(({ name }) => name);
    }

    function record(): string {
      return join(engine.project, '.prox-ops', 'rebuild', 'lab.json');
    }

    /** Asserts exit code 2 and the message, and that nothing was created or bootstrapped. */
    async function assertRefused(refusal: Promise<Finished>, message: RegExp): Promise<void> {
      const before = [machines(), members()];
      const { code, output } = await refusal;
      assert.match(output, message);
      assert.equal(code, 2, output);
      assert.deepEqual([machines(), members()], before);
    }

    /** How many etcd members were ever added. A bootstrap adds one. */
    function members(): number {
      return engine.lab.world.events.all().filter((event) => event.type === 'etcd.member' && event.change === 'added')
        .length;
    }

    it('is refused while the cluster has an etcd', async () => {
      await assertRefused(engine.proxOps('rebuild', '--yes', '--snapshot', snapshot), /an etcd/);
    });

    it('needs a destroyed cluster', async () => {
      const replicas = engine.lab.parts.linstor.summary().filter(({ diskful }) => diskful);
      const { code, output } = await engine.proxOps('destroy', '--yes');
      assert.equal(code, 0, output);
      assert.deepEqual(machines(), []);
      const holders = replicas.filter(({ resource }) => resource === replicas[0]?.resource).map(({ node }) => node);
      loseDataDisks(engine, holders);
      withoutDisk = holders.join(',');
      const kept = new Set(replicas.filter(({ node }) => !holders.includes(node)).map(({ resource }) => resource));
      const lost = new Set(replicas.map(({ resource }) => resource).filter((resource) => !kept.has(resource)));
      volumes = { lost: [...lost].sort(), kept: [...kept] };
      assert.notDeepEqual(volumes.kept, []);
    });

    it('resumes only with the same snapshot after a kill', async () => {
      const rebuild = ['rebuild', '--yes', '--snapshot', snapshot];
      await assertRefused(engine.proxOps(...rebuild), /gets an empty data disk[^]*--lose-disk/);
      await killAfter(engine, 'vm.started', ...rebuild, '--lose-disk', withoutDisk);
      assert.equal(statSync(record()).mode & 0o777, 0o600);
      await assertRefused(engine.proxOps('up'), /prox-ops rebuild --snapshot/);
      const other = join(engine.project, 'other.db');
      const { bundle } = await copyOfSecrets();
      const authority = Buffer.from(bundle.certs.k8s.crt, 'base64').toString();
      writeFileSync(other, snapshotOf({ authority, kubelets: { 'k8s-ctrl-1': 'v1.34.1' } }));
      await assertRefused(engine.proxOps('rebuild', '--yes', '--snapshot', other), /its snapshot/);
    });

    it('keeps the new etcd after a kill and restores everything that was in the snapshot', async () => {
      const before = members();
      // The unfinished rebuild knows its snapshot.
      await killAtEvent(engine, engine.begin('rebuild', '--yes'), ({ type }) => type === 'etcd.member');
      const { code, output } = await engine.proxOps('rebuild', '--yes', '--snapshot', snapshot);
      // Exit code 4: some volumes are lost with their disks, and the snapshot has a node that no longer exists.
      assert.equal(code, 4, output);
      assert.equal(members() - before, 3, 'one bootstrap, two members that joined');
      const get = (what: string, path: string) => kubectl(engine, old, 'get', what, '-A', '-o', `jsonpath={${path}}`);
      assert.doesNotMatch(await get('leases', '..annotations'), /run-of-before/);
      assert.equal(await cordoned(engine, 'k8s-ctrl-2'), false);
      assert.doesNotMatch(await get('kustomizations', '..suspend'), /true/);
      assert.match(output, /long-gone/);
      for (const name of volumes.lost) assert.match(output, new RegExp(`LOST: ${name} \\(claim data/`));
      for (const name of volumes.kept) assert.doesNotMatch(output, new RegExp(`LOST: ${name}`));

      assert.equal(
        await kubectl(engine, old, 'get', 'configmap', 'only-in-etcd', '-o', 'jsonpath={.data.said}'),
        'by hand',
      );
      assert.equal(existsSync(record()), false);
    });

    it('has nothing left to rebuild', async () => {
      await assertNoChange(engine);
      const again = await engine.proxOps('rebuild', '--yes');
      assert.match(again.output, /Nothing to rebuild/);
    });

    it('is healthy again after the steps of the runbook', async () => {
      const armed = armedAgain(engine);
      await kubectl(engine, old, 'delete', 'node', 'long-gone');
      // Kubernetes removes the pods of a deleted node after a while.
      const orphaned = ['-A', '--field-selector', 'spec.nodeName=long-gone'];
      await kubectl(engine, old, 'wait', 'pods', ...orphaned, '--for=delete', '--timeout=180s');
      // A node that `destroy` has stopped before its peer has missed the last writes.
      acceptOutdated(engine);
      assert.deepEqual((await recreateVolumes(engine)).sort(), volumes.lost);
      const health = await engine.proxOps('health', '--wait');
      assert.equal(health.code, 0, health.output);
      await armed;
      await assertCredentialsWork(engine, old, nodes);
      await assertInvariants(engine);
    });

    async function copyOfSecrets() {
      const copy = join(engine.project, 'copy.yaml');
      const exported = await engine.proxOps('secrets', 'export', copy);
      assert.equal(exported.code, 0, exported.output);
      const read = readBundle(readFileSync(copy, 'utf8'));
      assert.ok('bundle' in read);
      return read;
    }
  });
}
