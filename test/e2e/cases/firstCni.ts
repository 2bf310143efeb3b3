import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import { readKubeconfig } from '../../../lab/plugins/kubeconfig';
import { KubeClient } from '../../../lab/plugins/kubernetes/client';
import { ReleaseStore } from '../../../lab/plugins/kubernetes/release-store';
import { editStack, setKey } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertNoChange } from '../../support/lab-suite';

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

/** Needs a cluster of three nodes that has installed Cilium's chart from the folder `old`. */
export function testFirstCni(engine: EngineLab): void {
  describe('the first network of a cluster', () => {
    it('follows a local chart that was renamed, and does not change Cilium', async () => {
      assert.equal(await readyNodes(engine), 3);
      renameSync(join(engine.project, 'old'), join(engine.project, 'new'));
      setKey(engine, 'cilium.chart', 'new');
      await engine.exits(0, 'up');
      await assertNoChange(engine);
      assert.equal((await (await helmReleases(engine)).last('kube-system', 'cilium'))?.version, 1);
    });

    it('leaves Cilium to Flux', async () => {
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
      assert.match(refused.output, /`cni: none`/);

      withoutCilium(engine);
      const handedOver = await engine.proxOps('up');
      assert.equal(handedOver.code, 0, handedOver.output);
      assert.equal((await releases.last('kube-system', 'cilium'))?.version, 2);
      assert.equal(await readyNodes(engine), 3);
    });
  });
}
