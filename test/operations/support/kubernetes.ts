import type { Duplex } from 'node:stream';
import { KubernetesUnreachable, type Kubernetes } from '../../../operations/src/clients/kubernetes';
import { assertPermitted, type Verb } from '../../../operations/src/clients/permissions';
import { isCollection, type Any, type ApiServer } from '../../simulation/world/apiServer';
import { forSources, type Simulated } from './simulated';

type Query = Record<string, string | number>;

/** The simulation's Kubernetes client, which records writes and only sends requests that the driver's role allows. */
export class TestKubernetes implements Kubernetes {
  /** Every write, e.g. `PATCH /api/v1/nodes/w1`. */
  readonly writes: string[] = [];
  /** While true, requests fail. */
  down = false;
  /** The number of open watches. */
  watching = 0;
  /** Called for every eviction. Can throw a KubernetesError to refuse it. */
  onEvict: (pod: Any) => void = () => undefined;
  /** The same for every dry run. */
  onDryRun: (path: string) => void = () => undefined;
  /** Called before every write. */
  onWrite: (line: string) => void = () => undefined;
  /** Called after an object was created, e.g. to simulate its controller. */
  onCreate: (path: string, object: Any) => void = () => undefined;
  private readonly api: ApiServer;
  private readonly client: Kubernetes;

  constructor({ api, session }: Simulated) {
    this.api = api;
    this.client = forSources(session.kubernetes);
  }

  put(path: string, object: Any): void {
    this.api.put(path, object);
  }

  remove(path: string): void {
    this.api.remove(path);
  }

  at(path: string): Any {
    return this.api.at(path);
  }

  /** Of all objects. */
  paths(): string[] {
    return this.api.paths();
  }

  get(path: string): Promise<Any> {
    return this.send('get', 'GET', path, () => this.client.get(path as never));
  }

  list(path: string, query?: Query): Promise<Any> {
    return this.send('list', 'GET', path, () => this.client.list(path as never, query));
  }

  async readAny(path: string): Promise<unknown> {
    return this.at(path) ?? (isCollection(path) ? { items: this.api.list(path) ?? [] } : undefined);
  }

  create(path: string, body: Any): Promise<unknown> {
    return this.send('create', 'POST', path, async () => {
      const evicted = path.endsWith('/eviction') && this.at(path.replace(/\/eviction$/, ''));
      if (evicted) this.onEvict(evicted);
      await this.client.create(path as never, body);
      const created = `${path}/${body.metadata.name}`;
      if (!evicted) this.onCreate(created, this.at(created));
    });
  }

  dryRun(path: string): Promise<unknown> {
    return this.send('create', 'GET', path, async () => this.onDryRun(path));
  }

  replace(path: string, body: Any): Promise<unknown> {
    return this.send('update', 'PUT', path, () => this.client.replace(path as never, body));
  }

  patch(path: string, body: Any): Promise<unknown> {
    return this.send('patch', 'PATCH', path, () => this.client.patch(path as never, body));
  }

  delete(path: string, query?: Query): Promise<unknown> {
    return this.send('delete', 'DELETE', path, () => {
      // Without a policy, a Job leaves its pods behind.
      if (path.includes('/jobs/') && query?.['propagationPolicy'] !== undefined) this.removePodsOfJob(path);
      return this.client.delete(path as never);
    });
  }

  async watch(...args: Parameters<Kubernetes['watch']>): Promise<void> {
    assertPermitted('watch', args[0]);
    this.watching += 1;
    await this.client.watch(...args);
    this.watching -= 1;
  }

  openPort(...args: Parameters<Kubernetes['openPort']>): Promise<Duplex> {
    return this.client.openPort(...args);
  }

  private removePodsOfJob(path: string): void {
    const labelSelector = `batch.kubernetes.io/job-name=${path.split('/').pop()}`;
    for (const { metadata } of this.api.list('/api/v1/pods', { labelSelector }) ?? [])
      this.remove(`/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`);
  }

  private async send(verb: Verb, method: string, path: string, ask: () => Promise<unknown>): Promise<unknown> {
    const line = `${method} ${path}`;
    assertPermitted(verb, path);
    if (method !== 'GET') this.onWrite(line);
    if (this.down) throw new KubernetesUnreachable(`${line}: connection refused`);
    if (method !== 'GET') this.writes.push(line);
    return ask();
  }
}
