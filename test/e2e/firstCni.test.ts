import assert from 'node:assert/strict';
import { cpSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { KubeClient } from '../../lab/plugins/kubernetes/client';
import { ReleaseStore } from '../../lab/plugins/kubernetes/release-store';
import { readKubeconfig } from '../../lab/plugins/kubeconfig';
import { editStack } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2'];
const LAB = { base: 171, nodes: NODES, rollout: { healthPasses: 1 }, linstor: { placeCount: 1 } };

async function readyNodes({ lab }: EngineLab): Promise<number> {
  const config = new KubeConfig();
  config.loadFromString(await lab.parts.kubernetes.adminKubeconfig());
  const { items } = await config.makeApiClient(CoreV1Api).listNode();
  const isReady = ({ type, status }: { type: string; status: string }) => type === 'Ready' && status === 'True';
  return items.filter((node) => node.status?.conditions?.some(isReady)).length;
}

/** The releases that Helm has stored. */
async function helmReleases({ lab }: EngineLab): Promise<ReleaseStore> {
  const kubeconfig = await lab.parts.kubernetes.adminKubeconfig();
  return new ReleaseStore(new KubeClient(readKubeconfig(kubeconfig).client));
}

function withoutCilium(engine: EngineLab): void {
  editStack(engine, (document) => {
    document.setIn(['config', 'prox-ops:cluster', 'cni'], 'none');
    document.deleteIn(['config', 'prox-ops:cilium']);
  });
}

describe('the first network of a cluster', () => {
  let engine: EngineLab;

  afterEach(async () => {
    await engine?.close();
  });

  it('installs Cilium in the first build, and leaves it to Flux afterwards', async () => {
    engine = await EngineLab.start(LAB);
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    assert.equal(await readyNodes(engine), NODES.length);
    const again = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(again.code, 0, again.output);

    // Flux adopts and upgrades the release.
    const releases = await helmReleases(engine);
    const first = await releases.last('kube-system', 'cilium');
    assert.ok(first);
    const info = { status: 'deployed', description: 'Upgrade complete' } as const;
    await releases.put({ ...first, version: 2, info, config: { ...first.config, kubeProxyReplacement: 'strict' } });
    const refresh = await engine.pulumi(['refresh', '--yes', '--skip-preview']);
    assert.equal(refresh.code, 0, refresh.output);
    const refused = await engine.proxOps('up');
    assert.notEqual(refused.code, 0, refused.output);
    assert.match(refused.output, /prox-ops does not change it\. Set `cni: none`/);

    withoutCilium(engine);
    const handedOver = await engine.proxOps('up');
    assert.equal(handedOver.code, 0, handedOver.output);
    assert.equal((await releases.last('kube-system', 'cilium'))?.version, 2);
    assert.equal(await readyNodes(engine), NODES.length);
  });

  it('follows a local chart that was renamed, and does not change Cilium', async () => {
    engine = await EngineLab.start(LAB);
    const useChart = (chart: string): void =>
      editStack(engine, (document) => document.setIn(['config', 'prox-ops:cilium', 'chart'], chart));
    cpSync(join(engine.project, 'lab/charts/cilium'), join(engine.project, 'old'), { recursive: true });
    useChart('old');
    assert.equal((await engine.proxOps('up')).code, 0);
    renameSync(join(engine.project, 'old'), join(engine.project, 'new'));
    useChart('new');
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    const again = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(again.code, 0, again.output);
    assert.equal((await (await helmReleases(engine)).last('kube-system', 'cilium'))?.version, 1);
  });
});
