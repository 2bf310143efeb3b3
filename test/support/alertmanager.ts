import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../lab/kubernetes/ports';
import { ensurePart } from '../../lab/real/parts/cache';
import { debianFiles } from '../../lab/real/parts/packages';

export interface ListedSilence {
  id: string;
  comment: string;
  endsAt: string;
  status: { state: string };
}

/** Asks until the answer is true, at most 600 times. */
export async function until(what: string, isTrue: () => Promise<boolean> | boolean): Promise<void> {
  for (let tries = 0; tries < 600; tries++) {
    if (await isTrue()) return;
    await sleep(100);
  }
  throw new Error(`expected ${what}`);
}

/** Debian's Alertmanager, on loopback and without peers. */
export class RealAlertmanager {
  private child: ChildProcess | undefined;
  private directory = '';

  private constructor(
    private readonly files: string,
    readonly port: number,
  ) {}

  static async prepare(): Promise<RealAlertmanager> {
    const files = await ensurePart(debianFiles('alertmanager', ['prometheus-alertmanager']), () => undefined);
    const [port = 0] = await freePorts('127.0.0.1', 1);
    return new RealAlertmanager(files, port);
  }

  get url(): string {
    return `http://127.0.0.1:${this.port}`;
  }

  /** Each start has empty storage, like a pod without a volume. */
  async start(): Promise<void> {
    this.directory = mkdtempSync(join(tmpdir(), 'prox-ops-alertmanager-'));
    const config = join(this.directory, 'config.yaml');
    writeFileSync(config, 'route: { receiver: none }\nreceivers: [{ name: none }]\n');
    const listen = [`--web.listen-address=127.0.0.1:${this.port}`, '--cluster.listen-address='];
    const options = [`--config.file=${config}`, `--storage.path=${this.directory}`, '--log.level=error', ...listen];
    // Debian's build reads its templates from /usr/share. The mount is visible only to this process.
    const script = 'mount --bind "$0/usr/share" /usr/share && exec "$0/usr/bin/prometheus-alertmanager" "$@"';
    const command = ['--user', '--map-root-user', '--mount', 'sh', '-c', script, this.files, ...options];
    this.child = spawn('unshare', command, { stdio: 'inherit' });
    await until('Alertmanager to start', () => this.silences().then(Array.isArray, () => false));
  }

  async stop(): Promise<void> {
    const { child } = this;
    if (child?.exitCode === null && child.kill('SIGKILL')) await once(child, 'exit');
    this.child = undefined;
    rmSync(this.directory, { recursive: true, force: true });
  }

  async silences(): Promise<ListedSilence[]> {
    return (await (await fetch(`${this.url}/api/v2/silences`)).json()) as ListedSilence[];
  }

  /** Fires alerts with these labels. @returns the names of those that are silenced. */
  async silenced(alerts: Record<string, Record<string, string>>): Promise<string[]> {
    const body = Object.entries(alerts).map(([alertname, labels]) => ({ labels: { alertname, ...labels } }));
    const address = `${this.url}/api/v2/alerts`;
    await fetch(address, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    const all = (await (await fetch(address)).json()) as { labels: { alertname: string }; status: { state: string } }[];
    return all.flatMap(({ labels, status }) => (status.state === 'suppressed' ? labels.alertname : [])).sort();
  }
}
