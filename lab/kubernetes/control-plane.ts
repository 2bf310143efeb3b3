import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { ClusterPki, KeyValue, World } from '../world/world.js';
import * as programs from './arguments.js';
import { Child } from './child.js';
import { Connection } from './connection.js';
import { EtcdStore } from './etcd-store.js';
import { servingCertificate, writePki } from './pki.js';
import { freePorts } from './ports.js';
import { kubeletsConfiguration, type KubeletSettings } from './stages.js';
import type { Timing } from './timing.js';

export const PROGRAMS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok'] as const;
export type Program = (typeof PROGRAMS)[number];
/** Paths of the programs. */
export type Binaries = Record<Program, string>;

export interface ControlPlaneOptions {
  pki: ClusterPki;
  /** Initial etcd entries. */
  contents?: KeyValue[];
  /** Addresses of the API server, in addition to those in the configuration. */
  addresses: string[];
  /** An audit policy in YAML. Without it, there is no audit log. */
  auditPolicy?: string;
  timing: Timing;
}

export function auditLogPath(world: World): string {
  return join(world.directory, 'kubernetes', 'audit.log');
}

/** In milliseconds. An API server starts slowly on a busy machine. */
const START_LIMIT = 120_000;
const PROBE_GAP = 100;

/** The running programs of one cluster. */
export class ControlPlane {
  private readonly children: Child[] = [];

  private constructor(
    private readonly world: World,
    private readonly binaries: Binaries,
    private readonly settings: programs.ControlPlaneSettings,
    private readonly directory: string,
    readonly connection: Connection,
    private readonly addresses: Set<string>,
  ) {}

  /**
   * Starts all programs and waits for the API server.
   * @throws Error with the last log lines if a program ends early or the API server is not ready within START_LIMIT.
   */
  static async start(world: World, binaries: Binaries, options: ControlPlaneOptions): Promise<ControlPlane> {
    const directory = join(world.directory, 'kubernetes');
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const folder of ['pki', 'etcd']) rmSync(join(directory, folder), { recursive: true, force: true });
    const addresses = new Set([...options.addresses, world.network.control]);
    const settings = await prepare(world, { ...options, addresses: [...addresses] }, directory);
    const connection = new Connection(settings.files.kubeconfigs.kubelets);
    const controlPlane = new ControlPlane(world, binaries, settings, directory, connection, addresses);
    try {
      await controlPlane.run(options.contents ?? []);
      return controlPlane;
    } catch (error) {
      await controlPlane.stop();
      throw error;
    }
  }

  get apiServer(): { host: string; port: number } {
    return { host: this.settings.address, port: this.settings.ports.apiServer };
  }

  /** Adds an address to the API server's certificate. The running API server reloads the files. */
  async serveAt(address: string): Promise<void> {
    if (this.addresses.has(address)) return;
    this.addresses.add(address);
    const { pki, files } = this.settings;
    const addresses = [...this.addresses];
    const { crt, key } = await servingCertificate(pki, addresses);
    // A later call writes a certificate with more addresses, and may have finished first.
    if (addresses.length < this.addresses.size) return;
    writeFileSync(files.serving.crt, crt, { mode: 0o600 });
    writeFileSync(files.serving.key, key, { mode: 0o600 });
  }

  /** Address of kwok, which serves the API of all kubelets. */
  get kubeletServer(): { host: string; port: number } {
    return { host: this.settings.address, port: this.settings.ports.kubelets };
  }

  /** Process ids, for measurements. */
  pids(): Partial<Record<Program, number>> {
    return Object.fromEntries(this.children.map((child) => [child.name, child.pid]));
  }

  /** Stops all programs in reverse order and deletes keys and data. The logs remain. */
  async stop(): Promise<void> {
    this.connection.close();
    for (const child of this.children.splice(0).reverse()) await child.stop();
    for (const folder of ['pki', 'etcd']) rmSync(join(this.directory, folder), { recursive: true, force: true });
  }

  get etcd(): EtcdStore {
    const { address, ports } = this.settings;
    return new EtcdStore(`http://${address}:${ports.etcd}`);
  }

  private async run(contents: KeyValue[]): Promise<void> {
    this.launch('etcd', programs.etcdArguments(this.settings));
    if (contents.length > 0) await this.fill(contents);
    this.launch('kube-apiserver', programs.apiServerArguments(this.settings));
    await this.ready();
    this.launch('kube-controller-manager', programs.controllerManagerArguments(this.settings));
    this.launch('kube-scheduler', programs.schedulerArguments(this.settings));
    this.launch('kwok', programs.kubeletsArguments(this.settings));
  }

  private launch(name: Program, args: string[]): void {
    const onDeath = (message: string): void => this.world.events.emit({ type: 'lab.failure', part: name, message });
    this.children.push(new Child({ name, binary: this.binaries[name], args, directory: this.directory, onDeath }));
  }

  /** Must run before the API server starts, which would write its own objects first. */
  private async fill(contents: KeyValue[]): Promise<void> {
    await this.until(() => this.etcd.probe());
    await this.etcd.put(contents);
  }

  private ready(): Promise<void> {
    return this.until(() => this.connection.probe('/readyz'));
  }

  /** Waits until the program that was started last answers. @param probe returns ok or the problem. */
  private async until(probe: () => Promise<string>): Promise<void> {
    const deadline = Date.now() + START_LIMIT;
    for (;;) {
      for (const child of this.children) child.assertAlive();
      const found = await probe();
      if (found === 'ok') return;
      if (Date.now() > deadline) {
        const name = this.children.at(-1)?.name ?? '';
        throw new Error(
          `${name}: expected it to be ready within ${START_LIMIT / 1000} s, found: ${found}. See ` +
            `${join(this.directory, `${name}.log`)}`,
        );
      }
      await this.world.clock.delay(PROBE_GAP, this.world.signal);
    }
  }
}

/** Writes all files that the programs read. */
async function prepare(
  world: World,
  { pki, addresses, auditPolicy, timing }: ControlPlaneOptions,
  directory: string,
): Promise<programs.ControlPlaneSettings> {
  const address = world.network.control;
  const [etcd, etcdPeer, apiServer, kubelets] = (await freePorts(address, 4)) as [number, number, number, number];
  const files = await writePki({
    pki,
    directory: join(directory, 'pki'),
    server: `https://${address}:${apiServer}`,
    addresses,
  });
  const write = (name: string, text: string): string => {
    const path = join(directory, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  };
  const yaml = (...documents: object[]): string => documents.map((document) => stringify(document)).join('---\n');
  const kubelet: KubeletSettings = {
    durations: world.durations,
    timing,
    serverAddress: `${address}:${kubelets}`,
    tls: files.kubelet,
    linstor: { address, port: world.network.ports.linstor },
  };
  return {
    pki,
    files,
    timing,
    address,
    ports: { etcd, etcdPeer, apiServer, kubelets },
    etcdData: join(directory, 'etcd'),
    schedulerConfig: write('scheduler.yaml', yaml(programs.schedulerConfiguration(files))),
    kubeletsConfig: write('kubelets.yaml', yaml(...kubeletsConfiguration(kubelet))),
    ...(auditPolicy === undefined
      ? {}
      : { audit: { policy: write('audit-policy.yaml', auditPolicy), log: auditLogPath(world) } }),
  };
}
