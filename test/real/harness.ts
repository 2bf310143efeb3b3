import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseDocument } from 'yaml';
import { clientOf, type Target, targetOf } from '../../lab/cli/context';
import { requestsText } from '../../lab/cli/real-view';
import { SHORT_WATCH } from '../../lab/inventory/project';
import type { RealStatus } from '../../lab/real/routes';
import { NEWEST, type RealRelease } from '../../lab/real/site';
import type { Requests } from '../../lab/real/tally';
import { runProgram } from '../../tools/process';
import { REPOSITORY } from '../support/stack-files';

export const MINUTE = 60_000;
const LAB = join(REPOSITORY, 'lab/bin/prox-ops-lab.js');

/** A lab with real Talos machines, used through the commands that its users have. */
export class RealLab {
  private constructor(
    readonly target: Target,
    private readonly foreground: ChildProcess,
  ) {}

  /** Starts the lab and runs `init`. The lab ends with this process. */
  static start(name: string, controlPlanes: number, workers: number, ...options: string[]): Promise<RealLab> {
    return RealLab.startWith(NEWEST, name, controlPlanes, workers, ...options);
  }

  /** The same with an older release. The later ones can follow. */
  static async startWith(
    first: RealRelease,
    name: string,
    controlPlanes: number,
    workers: number,
    ...options: string[]
  ): Promise<RealLab> {
    const lab = await RealLab.empty(name, first);
    await lab.succeeds('init', '--control-planes', `${controlPlanes}`, '--workers', `${workers}`, ...options);
    return lab;
  }

  /** The same without a stack file. */
  static async empty(name: string, { talos } = NEWEST): Promise<RealLab> {
    const plugins = process.env['PROX_OPS_TEST_PLUGINS'] ?? 'emulated';
    const up = [
      LAB,
      'up',
      '--name',
      name,
      '--machines',
      'real',
      '--talos',
      talos,
      '--plugins',
      plugins,
      '--foreground',
    ];
    const child = spawn('setpriv', ['--pdeathsig=TERM', process.execPath, ...up], {
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    const [first] = await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
    assert.match(String(first), /is running with real Talos machines/);
    return new RealLab(targetOf(name), child);
  }

  async close(): Promise<void> {
    if (this.foreground.kill('SIGTERM')) await once(this.foreground, 'exit');
  }

  /** `prox-ops lab VERB ...`. Its output is also kept in the lab's logs. */
  async command(verb: string, ...args: string[]) {
    // As on an operator's machine: a CI job may not replace the only control plane.
    const env = { ...process.env, CI: undefined };
    const line = [LAB, verb, '--name', this.target.name, ...args];
    const { code, stdout, stderr } = await runProgram(process.execPath, line, { env });
    const output = `${stdout}${stderr}`;
    const title = `${new Date().toISOString()} ${verb} ${args.join(' ')}: exit code ${code}`;
    appendFileSync(
      join(this.target.directory.logs, 'commands.log'),
      `${title}\n${args[0] === 'kubectl' ? stderr : output}`,
    );
    return { code, stdout, output };
  }

  async succeeds(verb: string, ...args: string[]): Promise<string> {
    const { code, stdout, output } = await this.command(verb, ...args);
    assert.equal(code, 0, `${verb} ${args.join(' ')}\n${output}`);
    return stdout;
  }

  proxOps(...args: string[]): Promise<string> {
    return this.succeeds('run', 'prox-ops', ...args);
  }

  /** Runs `prox-ops ARGS` until it says this, and then presses Ctrl-C once. */
  async stopsAt(words: RegExp, ...args: string[]): Promise<void> {
    const line = [LAB, 'run', '--name', this.target.name, 'prox-ops', ...args];
    const child = spawn(process.execPath, line, { detached: true, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    const hasSaid = (): boolean => words.test(output.replaceAll(/\s+/g, ' '));
    const read = (chunk: Buffer): void => {
      const isStopped = hasSaid();
      output += chunk.toString();
      appendFileSync(join(this.target.directory.logs, 'commands.log'), chunk);
      if (!isStopped && hasSaid()) process.kill(-child.pid!, 'SIGINT');
    };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', read);
    await once(child, 'close');
    assert.ok(hasSaid() && output.includes('Stopping.'), output);
  }

  kubectl(...args: string[]): Promise<string> {
    return this.succeeds('run', 'kubectl', ...args);
  }

  /** @returns the lines that `kubectl get --watch ARGS` has printed during `work`. */
  async changesDuring(args: string[], work: () => Promise<unknown>): Promise<string[]> {
    const line = [LAB, 'run', '--name', this.target.name, 'kubectl', 'get', '--watch', ...args];
    const child = spawn(process.execPath, line, { detached: true, stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    try {
      await eventually(() => assert.notEqual(output, ''));
      await work();
      assert.equal(child.exitCode, null, 'the watch has lasted');
    } finally {
      if (child.exitCode === null) process.kill(-child.pid!, 'SIGTERM');
    }
    return output.trim().split('\n');
  }

  async get<T>(...args: string[]): Promise<T> {
    return JSON.parse(await this.kubectl('get', ...args, '-o', 'json')) as T;
  }

  async apply(...items: object[]): Promise<void> {
    const file = join(this.target.directory.kubernetes, 'objects.json');
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }));
    await this.kubectl('apply', '--server-side', '--validate=false', '-f', file);
  }

  /** Sets a value of the stack file, or deletes it. The section `rollout` keeps its short watch. @param path for example nodes.lab-work-1.labels */
  set(path: string, value: unknown): void {
    const file = join(this.target.directory.project, 'Pulumi.lab.yaml');
    const document = parseDocument(readFileSync(file, 'utf8'));
    const keys = ['config', ...`prox-ops:${path}`.split('.')];
    if (path === 'rollout') document.setIn(keys, { ...SHORT_WATCH, ...(value as object) });
    else if (value === undefined) document.deleteIn(keys);
    else document.setIn(keys, value);
    writeFileSync(file, document.toString());
  }

  async machines(): Promise<RealStatus['machines']> {
    const { machines, failures } = await clientOf(this.target).ask<RealStatus>('GET', '/status');
    assert.deepEqual(failures, []);
    return machines;
  }

  /** What the API server on each control plane answers to /readyz. */
  async apiServers(): Promise<string[]> {
    const planes = (await this.machines()).filter(({ node }) => node.includes('ctrl'));
    const ask = (address: string) =>
      this.command(
        'run',
        'kubectl',
        'get',
        '--raw=/readyz',
        '--request-timeout=10s',
        `--server=https://${address}:6443`,
      );
    return Promise.all(planes.map(async ({ address }) => (await ask(address)).stdout));
  }

  /** @returns the nodes that got a new VM during `work`, and the requests of that time. */
  async watching(work: () => Promise<unknown>) {
    await this.succeeds('monitor', '--wait');
    const before = (await this.machines()).map(({ generation }) => generation);
    await work();
    const requests = await clientOf(this.target).ask<Requests>('GET', '/requests');
    console.log(requestsText(requests).replaceAll(/^/gm, '      '));
    const replaced = (await this.machines()).filter(({ generation }) => !before.includes(generation));
    return { replaced: replaced.map(({ node }) => node), requests };
  }
}

/** Repeats an assertion until it holds. */
export async function eventually(assertion: () => unknown, tries = 60): Promise<void> {
  for (let left = tries; ; left--) {
    try {
      return void (await assertion());
    } catch (error) {
      if (left === 0) throw error;
      await sleep(2_000);
    }
  }
}

/** A Deployment of one shell on one node. */
export function shellOn(node: string, name: string, script: string, pod: object = {}, container: object = {}) {
  const labels = { app: name };
  const containers = [{ name, image: 'lab.test/busybox:1', command: ['sh', '-c', script], ...container }];
  const spec = {
    nodeSelector: { 'kubernetes.io/hostname': node },
    terminationGracePeriodSeconds: 1,
    containers,
    ...pod,
  };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  };
}

/** A PersistentVolume of the class `data`: the data disk of a node. */
export function dataDiskVolume(node: string) {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: node },
    spec: {
      capacity: { storage: '1Gi' },
      accessModes: ['ReadWriteOnce'],
      storageClassName: 'data',
      local: { path: '/var/mnt/data' },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
    },
  };
}

/** Runs a command in the pod of `startPhotos`. */
export const inPhotos = (lab: RealLab, script: string) =>
  lab.kubectl('exec', 'deployment/photos', '--', 'sh', '-c', script);

/** Starts an application that has `beach` in /photos/first, on the data disk of the node. */
export async function startPhotos(lab: RealLab, node: string): Promise<void> {
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: 'data',
    resources: { requests: { storage: '1Gi' } },
  };
  const volumes = [{ name: 'photos', persistentVolumeClaim: { claimName: 'photos' } }];
  await lab.apply(
    dataDiskVolume(node),
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'photos' }, spec },
    shellOn(node, 'photos', 'sleep 7200', { volumes }, { volumeMounts: [{ name: 'photos', mountPath: '/photos' }] }),
  );
  await eventually(() => inPhotos(lab, 'echo beach >/photos/first'));
}
