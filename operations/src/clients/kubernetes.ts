import { request as httpRequest } from 'node:http';
import { request as httpsRequest, type Agent, type RequestOptions } from 'node:https';
import { createInterface } from 'node:readline';
import type { Duplex } from 'node:stream';
import { urlToHttpOptions } from 'node:url';
import type { Clock } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { AnswerTooLarge, limited } from './answerSize.js';
import { connectingWithin, contentHeaders, exchange, type HttpAnswer } from './http.js';
import { readKubeconfig, type Kubeconfig } from './kubeconfig.js';
import type { KubeObject } from './kubernetesObjects.js';
import { assertPermitted, type ApiPath, type Verb } from './permissions.js';
import { openPort } from './portForward.js';
import { certificateTrouble } from './certificates.js';

export type Query = Record<string, string | number>;

/** The API answered with an error status. */
export class KubernetesError extends Error {
  constructor(
    readonly status: number,
    readonly reason: string,
    /** Message of the API server. */
    readonly explanation: string,
    request: string,
  ) {
    super(`${request}: ${status} ${explanation}`);
    this.name = 'KubernetesError';
  }
}

/** The API could not be reached. */
export class KubernetesUnreachable extends Error {
  override readonly name = 'KubernetesUnreachable';
}

type Answer = HttpAnswer | KubernetesUnreachable;

interface Connection {
  headers: Record<string, string>;
  agent: Agent;
  /** When the headers were created. */
  at: number;
}

/** The kubelet renews the token of a pod within the hour, so credentials are read again after this many milliseconds. */
const CREDENTIALS_FOR = 60_000;
const REQUEST_TIMEOUT = 15_000;
/**
 * Only if there is another server to ask. A machine without power refuses nothing, and neither does the VIP that it had:
 * waiting `REQUEST_TIMEOUT` for each would take all the time of a health check.
 */
const CONNECT_TIMEOUT = 4_000;
/** When a control plane leaves, the API's virtual address moves and connections break. Requests are retried this long. */
const RETRY_FOR = 40_000;
const READY_TIMEOUT = 5_000;
/** How long requests go to another server after the kubeconfig's has failed. */
const FALLBACK_FOR = 30_000;
const RETRY_GAPS = [200, 500, 1000, 2000, 4000];
/** A watch does not notice a dead connection, so each one is reopened after this time. */
const WATCH_SECONDS = 60;
const WATCH: Query = { watch: 'true', allowWatchBookmarks: 'true', timeoutSeconds: WATCH_SECONDS };

/** HTTP methods of the verbs. */
const METHODS: Record<Verb, string> = {
  get: 'GET',
  list: 'GET',
  watch: 'GET',
  create: 'POST',
  update: 'PUT',
  patch: 'PATCH',
  delete: 'DELETE',
};

/** The parts of the Kubernetes API that we use. The types of the paths come from the table of permissions. */
export type Kubernetes = Omit<KubernetesClient, 'notReady' | 'readiness'>;

/** Keeps its connections open for further requests. */
export class KubernetesClient {
  private readonly config: Kubeconfig;
  private readonly server: URL;
  /** The kubeconfig's server comes first. */
  private readonly servers: URL[];
  private fallback: { server: URL; until: number } | undefined;
  private readonly request: typeof httpRequest;
  private connection: Promise<Connection> | undefined;

  /**
   * @param kubeconfig YAML text.
   * @param fallbacks URLs of API servers of the same cluster. After a power loss, no machine has the VIP for a minute.
   * @throws Error if it has no current cluster.
   */
  constructor(
    kubeconfig: string,
    private readonly clock: Clock,
    private readonly retryFor = RETRY_FOR,
    fallbacks: string[] = [],
  ) {
    this.config = readKubeconfig(kubeconfig);
    this.server = new URL(this.config.getCurrentCluster()?.server ?? '');
    const others = fallbacks.map((url) => new URL(url)).filter(({ protocol }) => protocol === this.server.protocol);
    this.servers = [this.server, ...others];
    this.request = this.server.protocol === 'http:' ? httpRequest : httpsRequest;
  }

  /** Undefined if the object does not exist. */
  async get<T extends KubeObject>(path: ApiPath<'get'>): Promise<T | undefined> {
    return (await this.call('get', path, {}, undefined, true)) as T | undefined;
  }

  /** Undefined if the API does not serve this kind (its CRD is not installed). */
  async list<T extends KubeObject>(path: ApiPath<'list'>, query: Query = {}): Promise<T[] | undefined> {
    const found = (await this.call('list', path, query, undefined, true)) as { items?: T[] } | undefined;
    return found?.items ?? (found && []);
  }

  /** Only for `rollout.checks`, whose kinds no table of permissions can know. Undefined if the path does not exist. */
  async readAny(path: string): Promise<unknown> {
    return this.parsed('GET', path, {}, undefined, true);
  }

  async create(path: ApiPath<'create'>, body: object): Promise<unknown> {
    return this.call('create', path, {}, body);
  }

  /** Fails as `create` would, including admission, but changes nothing. */
  async dryRun(path: ApiPath<'create'>, body: object): Promise<unknown> {
    return this.call('create', path, { dryRun: 'All' }, body);
  }

  /** Fails with a conflict (409) if the object has changed since its resourceVersion. */
  async replace(path: ApiPath<'update'>, body: object): Promise<unknown> {
    return this.call('update', path, {}, body);
  }

  /** JSON merge patch. */
  async patch(path: ApiPath<'patch'>, body: object): Promise<unknown> {
    return this.call('patch', path, {}, body);
  }

  /** @param query e.g. a propagationPolicy. */
  async delete(path: ApiPath<'delete'>, query: Query = {}): Promise<unknown> {
    return this.call('delete', path, query, undefined, true);
  }

  /** Calls `onChange` for every change below `path`. Resolves when the stream ends, also after an error. */
  async watch(path: ApiPath<'watch'>, query: Query, onChange: () => void, signal: AbortSignal): Promise<void> {
    assertPermitted('watch', path);
    const options = await this.options(this.current, 'GET', path, { ...query, ...WATCH }).catch(() => undefined);
    if (!options) return;
    await new Promise<void>((resolve) => {
      const sent = this.request({ ...options, signal });
      const stop = (): void => void sent.destroy();
      const timer = setTimeout(stop, (WATCH_SECONDS + 5) * 1000);
      sent.on('response', (response) => {
        if (response.statusCode !== 200) return stop();
        const lines = createInterface(limited(response)).on('error', () => undefined);
        lines.on('line', (line) => void (line.startsWith('{"type":"BOOKMARK"') || onChange()));
      });
      sent.on('error', () => undefined);
      sent.on('close', () => {
        clearTimeout(timer);
        resolve();
      });
      sent.end();
    });
  }

  /** A byte stream to a port of a pod. @param timeout milliseconds for opening it. */
  async openPort(namespace: string, pod: string, port: number, timeout?: number): Promise<Duplex> {
    assertPermitted('get', `/api/v1/namespaces/${namespace}/pods/${pod}/portforward`);
    const server = this.current.href.replace(/\/$/, '');
    const config: Kubeconfig = {
      getCurrentCluster: () => ({ ...this.config.getCurrentCluster(), server }),
      applyToHTTPSOptions: (options) => this.config.applyToHTTPSOptions(options),
    };
    return openPort(config, namespace, pod, port, timeout);
  }

  /** Why this one API server is not ready; undefined if it is. Every authenticated user has this permission. */
  async notReady(url?: string): Promise<string | undefined> {
    return (await this.readiness(url)).why;
  }

  /** The same, and whether the server runs, but does not accept our credentials, or we do not accept its certificate. */
  async readiness(url = this.server.href): Promise<{ why?: string; isRefused?: boolean }> {
    const server = new URL(url);
    try {
      const options = await this.options(server, 'GET', '/readyz', {});
      const { status, text } = await exchange(this.request, options, undefined, READY_TIMEOUT, true);
      if (status === 200) return {};
      const failing = [...text.matchAll(/^\[-\](\S+)/gm)].map(([, check]) => check);
      const why = failing.length > 0 ? `not ready: ${failing.join(', ')}` : `/readyz answers ${status}`;
      return { why, isRefused: status === 401 || status === 403 };
    } catch (error) {
      const why = `no answer from ${server.host}: ${messageOf(error)}`;
      return { why, isRefused: certificateTrouble(error) !== undefined };
    }
  }

  /** @returns the parsed answer; undefined for 404 if `absent` allows that. */
  private async call(verb: Verb, path: string, query: Query, body?: object, absent = false): Promise<unknown> {
    assertPermitted(verb, path);
    return this.parsed(METHODS[verb], path, query, body, absent);
  }

  private async parsed(method: string, path: string, query: Query, body?: object, absent = false): Promise<unknown> {
    const answer = await this.send(method, path, query, body);
    if (answer.status === 404 && absent) return undefined;
    if (answer.status >= 200 && answer.status < 300) return JSON.parse(answer.text);
    const { reason, message } = parseStatus(answer.text);
    throw new KubernetesError(answer.status, reason, message || reason, `${method} ${path}`);
  }

  /** Retries are safe for every write here: it either has a resourceVersion or can be repeated without effect. */
  private async send(method: string, path: string, query: Query, body?: object): Promise<HttpAnswer> {
    const giveUp = this.clock.elapsed() + this.retryFor;
    for (let attempt = 0; ; attempt++) {
      const pause = RETRY_GAPS[Math.min(attempt, RETRY_GAPS.length - 1)] ?? 0;
      const answer = await this.askEach(method, path, query, body);
      if (!(answer instanceof Error || isTemporary(method, path, answer))) return answer;
      if (this.clock.elapsed() + pause >= giveUp) {
        if (answer instanceof Error) throw answer;
        return answer;
      }
      await this.clock.delay(pause);
    }
  }

  /** Asks one server after the other until one serves the request. Otherwise, returns the failure of the kubeconfig's. */
  private async askEach(method: string, path: string, query: Query, body?: object): Promise<Answer> {
    const first = this.current;
    const ask = (server: URL): Promise<Answer> => this.once(server, method, path, query, body);
    const serves = (answer: Answer): boolean =>
      !(answer instanceof Error || isTemporary(method, path, answer) || answer.status === 401);
    let result = await ask(first);
    if (serves(result)) return result;
    for (const server of this.servers.filter((other) => other !== first)) {
      const answer = await ask(server);
      if (serves(answer)) {
        this.fallback = { server, until: this.clock.elapsed() + FALLBACK_FOR };
        return answer;
      }
      if (server === this.server) result = answer;
    }
    return result;
  }

  private get current(): URL {
    return this.fallback && this.clock.elapsed() < this.fallback.until ? this.fallback.server : this.server;
  }

  private async once(server: URL, method: string, path: string, query: Query, body?: object): Promise<Answer> {
    const text = body && JSON.stringify(body);
    try {
      const options = await this.options(server, method, path, query, text);
      const request = this.servers.length > 1 ? connectingWithin(this.request, CONNECT_TIMEOUT) : this.request;
      return await exchange(request, options, text, REQUEST_TIMEOUT, true);
    } catch (error) {
      // The other connections may be dead, too: their machine was replaced, and the API's address has moved.
      this.connection = undefined;
      const failure = new KubernetesUnreachable(`${method} ${path} at ${server.host}: ${messageOf(error)}`);
      if (error instanceof AnswerTooLarge) throw failure;
      return failure;
    }
  }

  private async options(
    server: URL,
    method: string,
    path: string,
    query: Query,
    text?: string,
  ): Promise<RequestOptions> {
    const { headers, agent } = await this.connect();
    const url = new URL(server.pathname.replace(/\/$/, '') + path, server);
    for (const [key, value] of Object.entries(query)) url.searchParams.set(key, String(value));
    const content = contentHeaders(text, method === 'PATCH' ? 'application/merge-patch+json' : undefined);
    return { ...urlToHttpOptions(url), method, headers: { ...headers, ...content }, agent };
  }

  private async connect(): Promise<Connection> {
    const known = await (this.connection ??= this.credentials());
    if (this.clock.elapsed() - known.at > CREDENTIALS_FOR) this.connection = this.credentials(known.agent);
    return this.connection ?? known;
  }

  private async credentials(known?: Agent): Promise<Connection> {
    const options: RequestOptions = {};
    await this.config.applyToHTTPSOptions(options);
    const agent = known ?? (options.agent as Agent);
    const headers: Record<string, string> = { ...(options.headers as object | undefined), accept: 'application/json' };
    if (options.auth) headers['authorization'] = `Basic ${Buffer.from(options.auth).toString('base64')}`;
    return { headers, agent, at: this.clock.elapsed() };
  }
}

/** Errors that a retry may solve: an overloaded server, no etcd leader, or a proxy without a server. */
function isTemporary(method: string, path: string, { status, text }: HttpAnswer): boolean {
  if ([502, 503, 504].includes(status)) return true;
  // For an eviction, 429 means that a PodDisruptionBudget forbids it. The drain handles that.
  if (status === 429) return !path.endsWith('/eviction');
  return status === 500 && (method === 'GET' || parseStatus(text).message.includes('etcdserver:'));
}

function parseStatus(text: string): { reason: string; message: string } {
  try {
    type Status = { reason?: string; message?: string; details?: { causes?: { message?: string }[] } };
    const { reason = '', message = '', details } = JSON.parse(text) as Status;
    // Only the causes name the budget that forbids an eviction.
    const causes = (details?.causes ?? [])
      .flatMap((cause) => cause.message ?? [])
      .filter((cause) => !message.includes(cause));
    return { reason, message: [message, ...causes].join(' ').trim() };
  } catch {
    return { reason: '', message: text.slice(0, 200) };
  }
}
