import type {
  CheckCall,
  Checked,
  CreateCall,
  DeleteCall,
  DiffCall,
  Difference,
  PropertyChange,
  ReadCall,
  Resource,
  State,
  UpdateCall,
} from '../protocol/provider.js';
import { member, text } from '../protocol/read-value.js';
import { containsUnknown, equal, secret } from '../protocol/values.js';
import type { PropertyMap } from '../protocol/values.js';
import { loadChart, type Chart } from './chart.js';
import type { KubeObject } from './client.js';
import type { Cluster } from './cluster.js';
import { ReleaseStore, type HelmRelease } from './release-store.js';

const REPLACING = ['name', 'namespace'];

/** helm.v3.Release with its objects and records. Never waits until the objects are ready, as with `skipAwait`. */
export class ReleaseResource implements Resource {
  constructor(
    private readonly cluster: () => Cluster,
    private readonly hasCluster: () => boolean,
  ) {}

  /** Like the real provider, it loads the chart even if nothing has changed, and also without a cluster. */
  async check({ news, olds }: CheckCall): Promise<Checked> {
    if (this.hasCluster() && (await this.cluster().skipped())) return { inputs: olds, failures: [] };
    const inputs = { ...news, namespace: text(news['namespace']) || 'default' };
    if (containsUnknown(news)) return { inputs, failures: [] };
    try {
      return { inputs: { ...inputs, version: loadChart(news).version }, failures: [] };
    } catch (error) {
      const reason = `${(error as Error).message}; check the chart name and repository configuration.`;
      return { inputs, failures: [{ property: 'chart', reason }] };
    }
  }

  /** Compares with the state. After a refresh, the state has the values that Flux or Argo CD has set. */
  async diff({ olds, news, ignoreChanges }: DiffCall): Promise<Difference> {
    if (await this.cluster().skipped()) return { changes: new Map() };
    const changed = Object.keys(news).filter((key) => !equal(olds[key], news[key]));
    // `ignoreChanges` works only for the version, as in the real provider.
    const reported = changed.filter((key) => key !== 'version' || !ignoreChanges.includes('version'));
    const change = (key: string): PropertyChange => ({ kind: 'update', replace: REPLACING.includes(key) });
    return { changes: new Map(reported.map((key) => [key, change(key)])) };
  }

  async create({ inputs, preview }: CreateCall): Promise<State> {
    if (preview) return { id: '', properties: inputs };
    await this.cluster().assertReachable();
    const [name, namespace] = [text(inputs['name']), text(inputs['namespace'])];
    if (await this.store.last(namespace, name)) throw new Error('cannot re-use a name that is still in use');
    const home = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } };
    if (inputs['createNamespace'] === true && !(await this.cluster().get(home)))
      await this.cluster().apply(home, { fieldManager: 'helm' });
    const release = await this.install(inputs, 1, 'pending-install');
    return { id: `${namespace}/${name}`, properties: checkpoint(inputs, release) };
  }

  async read({ id, inputs, properties }: ReadCall): Promise<(State & { inputs: PropertyMap }) | undefined> {
    if (await this.cluster().skipped()) return { id, inputs, properties };
    const [namespace = '', name = ''] = id.split('/');
    const release = await this.store.last(namespace, name);
    if (!release) return undefined;
    const values = { ...member(properties['values']), ...(release.config as PropertyMap) };
    return { id, inputs, properties: checkpoint({ ...inputs, values }, release, inputs) };
  }

  async update({ news, preview }: UpdateCall): Promise<PropertyMap> {
    if (preview) return news;
    const last = await this.store.last(text(news['namespace']), text(news['name']));
    if (!last) throw new Error(`"${text(news['name'])}" has no deployed releases`);
    await this.store.put({ ...last, info: { ...last.info, status: 'superseded' } });
    return checkpoint(news, await this.install(news, last.version + 1, undefined));
  }

  async delete({ properties }: DeleteCall): Promise<void> {
    const [name, namespace] = [text(properties['name']), text(properties['namespace'])];
    for (const object of loadChart(properties).objects) await this.cluster().remove(object);
    for (let release = await this.store.last(namespace, name); release;) {
      await this.store.remove(release);
      release = await this.store.last(namespace, name);
    }
  }

  private get store(): ReleaseStore {
    return new ReleaseStore(this.cluster().client);
  }

  private async install(
    inputs: PropertyMap,
    version: number,
    before: HelmRelease['info']['status'] | undefined,
  ): Promise<HelmRelease> {
    const chart = loadChart(inputs);
    const release = releaseOf(inputs, chart, version);
    if (before) await this.store.put({ ...release, info: { status: before, description: 'Initial install underway' } });
    for (const object of chart.objects) await this.assertOwned(object, release);
    for (const object of chart.objects)
      await this.cluster().apply(ownedBy(release, object), { fieldManager: 'helm', force: true });
    await this.store.put(release);
    return release;
  }

  /** @throws Error if the object was created without Helm or belongs to another release. */
  private async assertOwned(object: KubeObject, { name }: HelmRelease): Promise<void> {
    const found = await this.cluster().get(object);
    if (!found || found.metadata.annotations?.['meta.helm.sh/release-name'] === name) return;
    throw new Error(
      `${object.kind} "${object.metadata.name}" in namespace "${object.metadata.namespace}" exists and cannot be imported ` +
        `into the current release: invalid ownership metadata; annotation validation error: missing key ` +
        `"meta.helm.sh/release-name": must be set to "${name}"`,
    );
  }
}

function releaseOf(inputs: PropertyMap, { name: chart, version: chartVersion }: Chart, version: number): HelmRelease {
  const description = text(inputs['description']) || `${version === 1 ? 'Install' : 'Upgrade'} complete`;
  return {
    name: text(inputs['name']),
    namespace: text(inputs['namespace']),
    version,
    info: { status: 'deployed', description },
    chart: { metadata: { name: chart, version: chartVersion } },
    config: member(inputs['values']) ?? {},
  };
}

function ownedBy({ name, namespace }: HelmRelease, object: KubeObject): KubeObject {
  const { metadata } = object;
  const labels = { ...metadata.labels, 'app.kubernetes.io/managed-by': 'Helm' };
  const annotations = {
    ...metadata.annotations,
    'meta.helm.sh/release-name': name,
    'meta.helm.sh/release-namespace': namespace,
  };
  return { ...object, metadata: { ...metadata, labels, annotations } };
}

function checkpoint(
  properties: PropertyMap,
  { name, namespace, version, info, chart }: HelmRelease,
  inputs = properties,
): PropertyMap {
  const status = { name, namespace, revision: version, status: info.status, version: chart.metadata.version };
  // The real provider always encrypts this copy, because the values may be secret.
  return { ...properties, version: chart.metadata.version, status, __inputs: secret(inputs) };
}
