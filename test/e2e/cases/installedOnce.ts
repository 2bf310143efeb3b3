import assert from 'node:assert/strict';
import { appendFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KubernetesObjectApi, PatchStrategy, type V1DaemonSet } from '@kubernetes/client-node';
import { readKubeconfig } from '../../../lab/plugins/kubeconfig';
import { KubeClient } from '../../../lab/plugins/kubernetes/client';
import { ReleaseStore } from '../../../lab/plugins/kubernetes/release-store';
import { adminConfig } from '../../support/driver-identity';
import { clusterVms, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertNoChange } from '../../support/lab-suite';
import { assertAllTagged } from '../../support/ownershipTags';
import { armedAgain, loseDataDisks, recreateVolumes } from '../../support/rebuilding';
import { REPOSITORY } from '../../support/stack-files';

const REGISTRIES_DOWN = { PROX_OPS_PLUGIN_REGISTRIES_DOWN: '1' };
const AGENT = { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'cilium', namespace: 'kube-system' } };
const FLUX = {
  apiVersion: 'fluxcd.controlplane.io/v1',
  kind: 'FluxInstance',
  metadata: { name: 'flux', namespace: 'flux-system' },
};
const NEWER_IMAGE = 'quay.io/cilium/cilium:v9.9.9';

const objects = async (engine: EngineLab) => KubernetesObjectApi.makeApiClient(await adminConfig(engine));

async function ciliumImage(engine: EngineLab): Promise<string | undefined> {
  const agent = await (await objects(engine)).read<V1DaemonSet>(AGENT);
  return agent.spec?.template.spec?.containers[0]?.image;
}

async function fluxPath(engine: EngineLab): Promise<string> {
  return ((await (await objects(engine)).read(FLUX)) as unknown as { spec: { sync: { path: string } } }).spec.sync.path;
}

/** The releases that Helm has stored. */
async function helmReleases({ lab }: EngineLab): Promise<ReleaseStore> {
  const kubeconfig = await lab.parts.kubernetes.adminKubeconfig();
  return new ReleaseStore(new KubeClient(readKubeconfig(kubeconfig).client));
}

/** Needs a lab without a cluster, and leaves it so. */
export function testChartsBeforeVms(engine: EngineLab): void {
  async function refusal(run: Promise<{ code: number | null; output: string }>): Promise<string> {
    const { code, output } = await run;
    assert.notEqual(code, 0, output);
    assert.deepEqual(clusterVms(engine), []);
    return output;
  }

  it('names a chart that does not exist before it creates a VM', async () => {
    setKey(engine, 'cilium.chart', 'oci://example.org/cilum');
    const output = await refusal(engine.proxOps('up'));
    assert.match(output, /The Helm chart oci:\/\/example.org\/cilum cannot be loaded.*prox-ops:cilium/s);
    setKey(engine, 'cilium.chart', 'lab/charts/cilium');
  });

  it('names values that need a missing CRD before it creates a VM, also in a direct pulumi up', async () => {
    const values = join(engine.project, 'monitored.yaml');
    writeFileSync(values, readFileSync(join(REPOSITORY, 'cilium.yaml')));
    appendFileSync(values, 'prometheus: { enabled: true, serviceMonitor: { enabled: true } }\n');
    setKey(engine, 'cilium.values', 'monitored.yaml');
    for (const run of [() => engine.proxOps('up'), () => engine.pulumi(['up', '--yes'])]) {
      const output = await refusal(run());
      assert.match(output, /prometheus.serviceMonitor.enabled in\s+monitored.yaml/);
      assert.doesNotMatch(output, /\bat .*\.js:\d+/);
    }
    setKey(engine, 'cilium.values', 'cilium.yaml');
  });
}

/**
 * Needs a cluster of three nodes that has installed Cilium's chart from the folder `old`, and Flux with the path clusters/home,
 * which Flux has changed to clusters/other. Leaves a new cluster, whose workloads run.
 */
export function testInstalledOnce(engine: EngineLab): void {
  describe('add-ons that are installed', () => {
    const chart = (folder: string) => join(engine.project, folder);

    it('need neither their charts nor a registry for the replacement of a node', async () => {
      renameSync(chart('old'), chart('away'));
      const { code, output } = await engine.proxOpsWith(REGISTRIES_DOWN, 'roll', '--yes', '--replace', 'k8s-ctrl-1');
      assert.equal(code, 0, output);
    });

    it('show no change after an upgrade by Helm and a refresh, without a registry', async () => {
      const releases = await helmReleases(engine);
      const first = await releases.last('kube-system', 'cilium');
      assert.ok(first);
      const info = { status: 'deployed', description: 'Upgrade complete' } as const;
      const upgraded = { ...first, version: 2, info, config: { ...first.config, kubeProxyReplacement: 'strict' } };
      await releases.put(upgraded);
      await engine.pulumiSucceeds('refresh', '--yes', '--skip-preview');
      const preview = await engine.pulumi(['preview', '--expect-no-changes'], REGISTRIES_DOWN);
      assert.equal(preview.code, 0, preview.output);
      await releases.remove(upgraded);
    });

    it('stay as a restored etcd has them, without an edit of the stack file', async () => {
      // Argo CD upgrades the objects, and leaves Helm's record alone.
      const api = await objects(engine);
      const { spec } = await api.read<V1DaemonSet>(AGENT);
      const containers = spec?.template.spec?.containers.map((container) => ({ ...container, image: NEWER_IMAGE }));
      const upgraded = { ...AGENT, spec: { template: { spec: { containers } } } };
      await api.patch(upgraded, undefined, undefined, 'argocd', undefined, PatchStrategy.MergePatch);
      const owner = assertAllTagged(engine);
      await engine.exits(0, 'snapshot', 'etcd.db');
      engine.lab.monitor.disarm();
      await engine.exits(0, 'destroy', '--yes');
      const { output } = await engine.proxOpsWith(REGISTRIES_DOWN, 'rebuild', '--yes', '--snapshot', 'etcd.db');
      assert.match(output, /all \d+ namespaces exist/);
      assert.deepEqual([await ciliumImage(engine), await fluxPath(engine)], [NEWER_IMAGE, 'clusters/other']);
      assert.equal(assertAllTagged(engine), owner);
      await assertNoChange(engine);
    });

    it('stop an empty rebuild before its first VM while their charts cannot be loaded', async () => {
      engine.lab.monitor.disarm();
      await engine.exits(0, 'destroy', '--yes');
      assert.match(await engine.exits(1, 'rebuild', '--yes', '--empty'), /cilium.chart.*no old/);
      renameSync(chart('away'), chart('old'));
      const { code, output } = await engine.proxOpsWith(REGISTRIES_DOWN, 'rebuild', '--yes', '--empty');
      assert.equal(code, 1, output);
      assert.match(output, /The Helm chart oci:\S+flux-operator cannot be loaded/);
      assert.deepEqual(
        clusterVms(engine).filter(({ name }) => /^k8s-\w+-\d$/.test(name)),
        [],
      );
    });

    it('are installed again in an empty etcd, and a direct pulumi up then records that without a chart', async () => {
      // A direct update gives no existing data disk to an empty etcd.
      loseDataDisks(engine, ['k8s-work-1', 'k8s-work-2']);
      const armed = armedAgain(engine);
      await engine.pulumiSucceeds('up', '--yes', '--skip-preview');
      await recreateVolumes(engine);
      await armed;
      const installed = await ciliumImage(engine);
      assert.notEqual(installed, NEWER_IMAGE);
      assert.equal(await fluxPath(engine), 'clusters/home');
      rmSync(chart('old'), { recursive: true });
      const { code, output } = await engine.pulumi(['up', '--yes', '--skip-preview'], REGISTRIES_DOWN);
      assert.equal(code, 0, output);
      assert.doesNotMatch(await engine.pulumiSucceeds('stack', 'export'), /helm\.sh\/v3:Release|FluxInstance/);
      assert.deepEqual([await ciliumImage(engine), await fluxPath(engine)], [installed, 'clusters/home']);
      await assertNoChange(engine);
    });
  });
}
