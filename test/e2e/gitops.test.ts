import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KubeConfig, type KubernetesObject, KubernetesObjectApi, PatchStrategy } from '@kubernetes/client-node';
import { editStack } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2'];
const LAB = { base: 172, nodes: NODES, rollout: { healthPasses: 1 }, linstor: { placeCount: 1 }, ownGitOps: true };
const REPOSITORY = 'https://git.example.net/you/home';
const KEY = 'token-of-the-repository';

type Found = KubernetesObject & { spec: Record<string, unknown>; data: Record<string, string> };

async function objects({ lab }: EngineLab): Promise<KubernetesObjectApi> {
  const config = new KubeConfig();
  config.loadFromString(await lab.parts.kubernetes.adminKubeconfig());
  return KubernetesObjectApi.makeApiClient(config);
}

const FLUX = { apiVersion: 'fluxcd.controlplane.io/v1', kind: 'FluxInstance' };
const SECRET = { name: 'flux-system', namespace: 'flux-system' };
const FLUX_INSTANCE = { ...FLUX, metadata: { name: 'flux', namespace: 'flux-system' } };

describe('GitOps from the first build', () => {
  let engine: EngineLab;

  afterEach(async () => {
    await engine?.close();
  });

  async function start(gitops: object): Promise<void> {
    engine = await EngineLab.start(LAB);
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:gitops'], { repository: REPOSITORY, path: 'clusters/home', ...gitops });
    });
    writeFileSync(join(engine.project, 'key'), `${KEY}\n`);
    const stored = await engine.proxOps('secrets', 'set', 'gitopsKey', 'key');
    assert.equal(stored.code, 0, stored.output);
  }

  async function read(object: KubernetesObject): Promise<Found> {
    return (await (await objects(engine)).read(object as Parameters<KubernetesObjectApi['read']>[0])) as Found;
  }

  async function up(): Promise<string> {
    const { code, output } = await engine.proxOps('up');
    assert.equal(code, 0, output);
    assert.ok(!output.includes(KEY));
    return output;
  }

  it('installs Flux with your repository, and leaves it to you afterwards', async () => {
    await start({ tool: 'flux' });
    assert.match(await up(), /kubectl get kustomizations --all-namespaces/);
    const instance = await read(FLUX_INSTANCE);
    assert.deepEqual(instance.spec, {
      distribution: { version: '2.x', registry: 'ghcr.io/fluxcd' },
      sync: {
        ...{ kind: 'GitRepository', url: REPOSITORY, ref: 'refs/heads/main', path: 'clusters/home' },
        ...{ interval: '1m', pullSecret: 'flux-system' },
      },
    });
    const secret = await read({ apiVersion: 'v1', kind: 'Secret', metadata: SECRET });
    assert.equal(Buffer.from(secret.data['password'] ?? '', 'base64').toString(), KEY);
    assert.equal(Buffer.from(secret.data['username'] ?? '', 'base64').toString(), 'git');
    const again = await engine.pulumi(['preview', '--expect-no-changes']);
    assert.equal(again.code, 0, again.output);

    // The repository contains the FluxInstance, with other settings.
    const changed = { ...FLUX_INSTANCE, spec: { sync: { path: 'clusters/other' } } };
    await (await objects(engine)).patch(changed, undefined, undefined, 'flux', undefined, PatchStrategy.MergePatch);
    const before = await read(FLUX_INSTANCE);
    const refresh = await engine.pulumi(['refresh', '--yes', '--skip-preview']);
    assert.equal(refresh.code, 0, refresh.output);
    await up();
    assert.equal((await read(FLUX_INSTANCE)).metadata?.resourceVersion, before.metadata?.resourceVersion);

    editStack(engine, (document) => {
      document.deleteIn(['config', 'prox-ops:gitops']);
    });
    await up();
    assert.equal((await read(FLUX_INSTANCE)).metadata?.resourceVersion, before.metadata?.resourceVersion);
  });
});
