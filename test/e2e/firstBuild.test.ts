import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KubeConfig, type KubernetesObject, KubernetesObjectApi, PatchStrategy } from '@kubernetes/client-node';
import { parse } from 'yaml';
import { ensureTools } from '../../tools/index';
import { editStack, setKey } from '../support/engine-cluster';
import type { EngineLab } from '../support/engine-lab';
import { SMALL, useLab } from '../support/lab-suite';
import { encrypted, useSops } from '../support/sops';
import { testFlux } from './cases/flux';
import { testChartsBeforeVms, testInstalledOnce } from './cases/installedOnce';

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

/** Values of encrypted files. */
const HIDDEN = { key: 'AGE-KEY-OF-FLUX', patch: 'variableOfThePatch', value: 'valueOfTheChart' };
const AGE_KEY = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'sops-age', namespace: 'flux-system' } };
/** Its kind comes with the chart before it. */
const APPLICATION = {
  apiVersion: 'example.org/v1alpha1',
  kind: 'Application',
  metadata: { name: 'a', namespace: 'new' },
};
const LATE = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'late', namespace: 'default' } };
const CHART = { chart: 'oci://example.org/own-kind', version: '1.2.3', name: 'own', namespace: 'own' };
const ENTRIES = [
  { manifest: 'key.sops.yaml' },
  { ...CHART, values: 'values.sops.yaml' },
  { manifest: 'application.yaml' },
];

describe('the first build, with Cilium and GitOps', () => {
  const engine = useLab({ ...SMALL, base: 172, ownGitOps: true, rollout: { healthTimeout: 30, healthTries: 1 } });
  useSops();

  async function start(gitops: object): Promise<void> {
    cpSync(join(engine.project, 'lab/charts/cilium'), join(engine.project, 'old'), { recursive: true });
    setKey(engine, 'cilium.chart', 'old');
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
    for (const secret of [KEY, ...Object.values(HIDDEN)]) assert.ok(!output.includes(secret));
    return output;
  }

  function write(file: string, text: string): void {
    writeFileSync(join(engine.project, file), text);
  }

  function list(entries: object[]): void {
    editStack(engine, (document) => document.setIn(['config', 'prox-ops:bootstrap'], entries));
  }

  /** @returns one of the Talos secrets. */
  async function addEncryptedFiles(): Promise<string> {
    const { talosctl } = await ensureTools(['talosctl']);
    const bundle = execFileSync(talosctl, ['gen', 'secrets', '-o', '-'], { encoding: 'utf8' });
    write('secrets.sops.yaml', encrypted(bundle));
    write('patch.sops.yaml', encrypted(`machine: {env: {TOKEN: ${HIDDEN.patch}}}`));
    write('key.sops.yaml', encrypted(JSON.stringify({ ...AGE_KEY, stringData: { key: HIDDEN.key } })));
    write('values.sops.yaml', encrypted(`token: ${HIDDEN.value}`));
    editStack(engine, (document) => {
      document.setIn(['config', 'prox-ops:talos', 'importSecrets'], 'secrets.sops.yaml');
      document.setIn(['config', 'prox-ops:nodes', 'k8s-work-1', 'patches'], ['@patch.sops.yaml']);
    });
    list(ENTRIES);
    return (parse(bundle) as { cluster: { secret: string } }).cluster.secret;
  }

  async function exported(...flags: string[]): Promise<string> {
    const file = join(engine.project, 'exported.json');
    await engine.pulumi(['stack', 'export', '--file', file, ...flags]);
    return readFileSync(file, 'utf8');
  }

  testChartsBeforeVms(engine);

  it('installs your manifests and charts, then Flux with your repository, and leaves all that to you', async () => {
    await start({ tool: 'flux' });
    const talosSecret = await addEncryptedFiles();
    write('application.yaml', JSON.stringify({ ...APPLICATION, spec: {} }));
    const failed = await engine.proxOps('up');
    assert.match(failed.output, /Application a: .*Required value/);
    await assert.rejects(read(FLUX_INSTANCE));
    const [stored, shown] = [await exported(), await exported('--show-secrets')];
    for (const value of [talosSecret, HIDDEN.patch, HIDDEN.value])
      assert.deepEqual([stored.includes(value), shown.includes(value)], [false, true], value);

    write('application.yaml', JSON.stringify({ ...APPLICATION, spec: { project: 'default', destination: {} } }));
    assert.match(await up(), /kubectl get kustomizations --all-namespaces/);
    assert.equal((await read(APPLICATION)).spec['project'], 'default');
    assert.equal(Buffer.from((await read(AGE_KEY)).data['key'] ?? '', 'base64').toString(), HIDDEN.key);
    const finished = await exported('--show-secrets');
    for (const value of [HIDDEN.key, HIDDEN.value]) assert.equal(finished.includes(value), false, value);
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

    // The repository contains the FluxInstance, with other settings.
    const changed = { ...FLUX_INSTANCE, spec: { sync: { path: 'clusters/other' } } };
    await (await objects(engine)).patch(changed, undefined, undefined, 'flux', undefined, PatchStrategy.MergePatch);
    const before = await read(FLUX_INSTANCE);
    // The cluster exists now, so neither a new entry nor a changed one installs anything.
    for (const file of ['late.yaml', 'application.yaml']) write(file, JSON.stringify(LATE));
    write('values.sops.yaml', 'not: [YAML');
    list([...ENTRIES, { manifest: 'late.yaml' }]);
    assert.match(await up(), /not installed/);
    await assert.rejects(read(LATE), { code: 404 });
    assert.equal((await read(FLUX_INSTANCE)).metadata?.resourceVersion, before.metadata?.resourceVersion);
  });

  it('leaves all that alone when prox-ops:bootstrap and prox-ops:gitops are removed, and the latter is added again', async () => {
    const before = await read(FLUX_INSTANCE);
    setKey(engine, 'bootstrap', undefined);
    const withGitOps = readFileSync(engine.stackFile, 'utf8');
    setKey(engine, 'gitops', undefined);
    await up();
    await Promise.all([read(AGE_KEY), read(APPLICATION)]);
    assert.equal((await read(FLUX_INSTANCE)).metadata?.resourceVersion, before.metadata?.resourceVersion);
    writeFileSync(engine.stackFile, withGitOps);
    assert.match(await up(), /Flux already runs in this\s+cluster/);
    assert.deepEqual(((await read(FLUX_INSTANCE)).spec['sync'] as { path: string }).path, 'clusters/other');
  });

  testInstalledOnce(engine);
  describe("and Flux's source and kustomize controllers", () => testFlux(engine));
});
