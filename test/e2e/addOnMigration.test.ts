import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { KubernetesObjectApi } from '@kubernetes/client-node';
import { EarlierCluster } from '../compat/earlierCluster';
import { RELEASES } from '../compat/releases';
import { REAL_PLUGINS } from '../lab/plugins/real-plugin';
import { adminConfig } from '../support/driver-identity';
import { REPOSITORY } from '../support/stack-files';

/** The real Kubernetes plugin can install an archive of Cilium's real chart. It would download the other charts. */
const CILIUM = process.env['PROX_OPS_TEST_CILIUM_CHART'] ?? join(REPOSITORY, 'lab/charts/cilium');
const KINDS = [
  ['apps/v1', 'DaemonSet'],
  ['apps/v1', 'Deployment'],
  ['v1', 'Secret'],
  ['v1', 'Namespace'],
  ['v1', 'ServiceAccount'],
  ...(REAL_PLUGINS ? [] : [['fluxcd.controlplane.io/v1', 'FluxInstance']]),
] as [string, string][];

describe('add-ons that release 0.8.0 has installed', function () {
  this.timeout(1_200_000);
  let cluster: EarlierCluster;
  let installed: string[];

  /** A change of a status does not count. A rollout reports its own on the namespace prox-ops. */
  async function objects(): Promise<string[]> {
    const api = KubernetesObjectApi.makeApiClient(await adminConfig(cluster.engine));
    const lists = await Promise.all(KINDS.map(([apiVersion, kind]) => api.list(apiVersion, kind)));
    return lists
      .flatMap(({ items }) => items)
      .filter(({ metadata }) => metadata?.namespace !== undefined || metadata?.name !== 'prox-ops')
      .map(({ metadata: { namespace, name, uid, generation, resourceVersion } = {} }) =>
        [namespace, name, uid, generation ?? resourceVersion].join(' '),
      );
  }

  async function pulumi(...args: string[]): Promise<string> {
    const { code, output } = await cluster.pulumi(...args);
    assert.equal(code, 0, output);
    return output;
  }

  before(async () => {
    cluster = await EarlierCluster.start(RELEASES['0.8.0'], { base: 226 });
    const { project, environment } = cluster.engine;
    cluster.install('earlier');
    await cluster.describe({ workers: 1 });
    const chart = join(project, basename(CILIUM));
    cpSync(CILIUM, chart, { recursive: true });
    cluster.set(['cluster', 'cni'], 'cilium');
    cluster.set(['cilium'], { chart: basename(CILIUM), version: '1.20.0', values: 'cilium.yaml' });
    if (!REAL_PLUGINS) {
      cluster.set(['gitops'], { tool: 'flux', repository: 'https://git.example.net/you/home', path: 'home' });
      cluster.set(
        ['bootstrap'],
        [{ chart: 'oci://example.org/own-kind', version: '1.2.3', name: 'a', namespace: 'a' }],
      );
    }
    await cluster.succeeds('up');
    await pulumi('stack', 'export', '--file', 'earlier.json');
    installed = await objects();
    assert.ok(installed.some((object) => object.includes('sh.helm.release.v1.cilium.v1')));
    cluster.install('current');
    rmSync(chart, { recursive: true });
    environment['PROX_OPS_PLUGIN_REGISTRIES_DOWN'] = '1';
  });
  after(() => cluster?.engine.close());
  beforeEach(() => pulumi('stack', 'import', '--file', 'earlier.json'));

  async function assertMigrated(): Promise<void> {
    assert.deepEqual(await objects(), installed);
    assert.doesNotMatch(await pulumi('stack', 'export'), /helm\.sh\/v3:Release|FluxInstance/);
    await pulumi('preview', '--expect-no-changes');
  }

  it('leave the state in a direct pulumi up, which needs no chart and touches no object', async () => {
    await pulumi('up', '--yes');
    await assertMigrated();
  });

  it('need no chart for the replacement of a node before the state is migrated', async () => {
    const noWatch = ['--set', 'rollout.watchTime=0', '--set', 'rollout.firstWatchTime=0'];
    const output = await cluster.succeeds('roll', '--yes', '--replace', 'lab-work-1', ...noWatch);
    assert.doesNotMatch(output, /deletes? .*Helm release|not installed/);
    await cluster.succeeds('up');
    await assertMigrated();
  });
});
