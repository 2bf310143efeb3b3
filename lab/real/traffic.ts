import { createSocket, type Socket } from 'node:dgram';
import { Agent, get } from 'node:https';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import type { LabDirectory } from '../daemon/directory.js';
import { type Admin, kubeconfigOf } from './admin.js';
import { application } from './application.js';
import { command } from './command.js';
import { GATEWAY, PORTS } from './site.js';
import { type Requests, type Result, Tally, VIP_INTERVAL } from './tally.js';

/** Milliseconds. */
const REQUEST_LIMIT = 2_000;
const LOOP_LIMIT = 2 * 3_600_000;

/** Request loops on the VIP, a Service and DNS. Each request has a new connection, and is not repeated. */
export class Traffic {
  private tally = new Tally();
  private loop: NodeJS.Timeout | undefined;
  private until = 0;
  private readonly results: Socket = createSocket('udp4', (message) => this.received(message)).bind(
    PORTS.results,
    GATEWAY,
  );

  constructor(
    private readonly directory: LabDirectory,
    private readonly kubectl: string,
  ) {}

  get requests(): Requests {
    return this.tally.requests;
  }

  /** Installs the application, waits until it is ready, and starts to count from zero. */
  async start(admin: Admin): Promise<void> {
    if (Date.now() > this.until) this.until = Date.now() + LOOP_LIMIT;
    await this.install(admin);
    clearInterval(this.loop);
    const tally = (this.tally = new Tally());
    const agent = new Agent({ secureContext: createSecureContext(admin), keepAlive: false });
    this.loop = setInterval(() => {
      if (Date.now() > this.until) return clearInterval(this.loop);
      tally.askingVip();
      void askApi(admin.server, agent).then((error) => tally.add({ target: 'vip', ...(error && { error }) }));
    }, VIP_INTERVAL);
  }

  close(): void {
    clearInterval(this.loop);
    this.results.close();
  }

  private received(message: Buffer): void {
    try {
      this.tally.add(JSON.parse(message.toString()) as Result);
    } catch {
      // Not from one of the clients.
    }
  }

  private async install(admin: Admin): Promise<void> {
    const { directory } = this;
    directory.write(directory.kubeconfig, kubeconfigOf(admin));
    const access = ['--kubeconfig', directory.kubeconfig, '--cache-dir', directory.kubernetes];
    const kubectl = (...args: string[]): Promise<string> => command(this.kubectl, [...args, ...access]);
    await kubectl('rollout', 'status', '--timeout=3m', '--namespace=kube-system', 'deployment/coredns');
    for (const [name, items] of Object.entries(application(this.until))) {
      const file = join(directory.kubernetes, `${name}.json`);
      directory.write(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
      await kubectl('apply', '--server-side', '--validate=false', '--filename', file);
      await kubectl('rollout', 'status', '--timeout=3m', `deployment/${name}`);
    }
  }
}

/** Reads an object, which an API server without etcd cannot do. @returns the error, if any. */
function askApi(server: string, agent: Agent): Promise<string | undefined> {
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(REQUEST_LIMIT);
    get(new URL('/api/v1/namespaces/default', server), { agent, signal }, (response) => {
      response.resume();
      resolve(response.statusCode === 200 ? undefined : `HTTP status ${response.statusCode}`);
    }).on('error', ({ message }) => resolve(signal.aborted ? `no answer in ${REQUEST_LIMIT / 1000} s` : message));
  });
}
