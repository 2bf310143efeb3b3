import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { installedPlugins } from '../../lab/daemon/installed-plugins';
import { type Lab, startLab } from '../../lab/daemon/lab';
import { productionInventory } from '../../lab/inventory/production';
import { createLabProject, LAB_STACK } from '../../lab/inventory/project';
import type { Durations } from '../../lab/world/durations';
import type { Inventory } from '../../lab/world/inventory';
import { ensureTools, TOOL_NAMES } from '../../tools/index';
import { testNetwork } from './network';
import { REPOSITORY } from './stack-files';

export interface Finished {
  code: number | null;
  signal: NodeJS.Signals | null;
  stdout: string;
  /** stdout and stderr together. */
  output: string;
}

export interface EngineLabOptions {
  /** Number of the lab's network, see testBase. */
  base: number;
  nodes: string[];
  rollout?: Record<string, unknown>;
  linstor?: Record<string, unknown>;
  /** Users whose requests are all in the API server's audit log. */
  auditedUsers?: string[];
  /** The test installs a GitOps tool (prox-ops:gitops). */
  ownGitOps?: boolean;
  /** Other hosts or storages than those of the production cluster. */
  inventory?: Partial<Inventory>;
  /** Start without a stack file, for a cluster that already exists. */
  withoutStackFile?: boolean;
  /** How long the lab's steps take; default: as short as possible. May be changed while the lab runs. */
  durations?: Durations;
}

/** A lab with a project, and the commands of an operator as real child processes. */
export class EngineLab {
  /** Added to the environment of every command. In a CI job, the only control plane could not be replaced. */
  readonly environment: Record<string, string> = { CI: '' };
  private readonly children = new Set<ChildProcess>();

  private constructor(
    readonly lab: Lab,
    readonly project: string,
    private readonly root: string,
  ) {}

  static async start(options: EngineLabOptions): Promise<EngineLab> {
    const root = mkdtempSync(join(tmpdir(), 'prox-ops-engine-'));
    try {
      const tools = await ensureTools(TOOL_NAMES);
      const project = join(root, 'project');
      const network = testNetwork(options.base);
      createLabProject({ ...options, directory: project, repository: REPOSITORY, network });
      const { nodes, auditedUsers, ownGitOps } = options;
      const realPlugins = process.env['PROX_OPS_TEST_PLUGINS'] === 'installed';
      const directory = join(root, 'lab');
      const lab = await startLab({
        name: 'test',
        directory,
        base: network.base,
        durations: options.durations ?? 'fastest',
        nodes,
        project,
        auditedUsers,
        ownGitOps,
        tools,
        stack: LAB_STACK,
        ...(realPlugins && { plugins: installedPlugins(process.env) }),
        inventory: { ...productionInventory(network), ...options.inventory },
      });
      return new EngineLab(lab, project, root);
    } catch (error) {
      rmSync(root, { recursive: true, force: true });
      throw error;
    }
  }

  get stackFile(): string {
    return join(this.project, `Pulumi.${LAB_STACK}.yaml`);
  }

  /** Runs `prox-ops ARGS`. */
  proxOps(...args: string[]): Promise<Finished> {
    return this.finished(this.start(process.execPath, [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args]));
  }

  /** Runs `prox-ops ARGS`, and asserts its exit code. @returns its JSON, or else all that it printed. */
  async exits(expected: number, ...args: string[]): Promise<string> {
    const { code, stdout, output } = await this.proxOps(...args);
    assert.equal(code, expected, output);
    return args.includes('--json') ? stdout : output;
  }

  /** Runs `pulumi ARGS`, which must succeed. @returns its standard output. */
  async pulumiSucceeds(...args: string[]): Promise<string> {
    const { code, stdout, output } = await this.pulumi(args);
    assert.equal(code, 0, output);
    return stdout;
  }

  /** Runs `pulumi ARGS`, which must fail. @returns all that it printed. */
  async pulumiFails(...args: string[]): Promise<string> {
    const { code, output } = await this.pulumi(args);
    assert.notEqual(code, 0, output);
    return output;
  }

  /** Runs `prox-ops ARGS` with additional environment variables. */
  proxOpsWith(environment: Record<string, string>, ...args: string[]): Promise<Finished> {
    const command = [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args];
    return this.finished(this.start(process.execPath, command, environment));
  }

  /** Runs any command in the project with additional environment variables. */
  runWith(environment: Record<string, string>, command: string, ...args: string[]): Promise<Finished> {
    const run = () => this.finished(this.start(command, args, environment));
    return command === 'talosctl' ? this.lab.monitor.byHand(run) : run();
  }

  /** Runs `pulumi ARGS`. */
  pulumi(args: string[], environment: Record<string, string> = {}): Promise<Finished> {
    return this.finished(this.start('pulumi', [...args, '--color', 'never', '--non-interactive'], environment));
  }

  /** Starts `prox-ops ARGS` and does not wait for it. */
  begin(...args: string[]): ChildProcess {
    return this.start(process.execPath, [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args]);
  }

  /** Starts `prox-ops ARGS` with additional environment variables. */
  beginWith(environment: Record<string, string>, ...args: string[]): ChildProcess {
    return this.start(process.execPath, [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args], environment);
  }

  /** Starts `prox-ops ARGS` in a new process group, as a shell does. A terminal signals the whole group. */
  beginInGroup(...args: string[]): ChildProcess {
    const command = [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args];
    return this.start(process.execPath, command, {}, { detached: true });
  }

  async finished(child: ChildProcess): Promise<Finished> {
    let stdout = '';
    let output = '';
    child.stdout?.on('data', (chunk: Buffer) => {
      stdout += chunk.toString();
      output += chunk.toString();
    });
    child.stderr?.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
    return new Promise((resolve, reject) => {
      child.on('error', reject);
      child.on('close', (code, signal) => {
        resolve({ code, signal, stdout, output });
      });
    });
  }

  /** Stops the lab and every process that was started. */
  async close(): Promise<void> {
    for (const child of this.children) child.kill('SIGKILL');
    endOrphans(this.root);
    await this.lab.close();
    rmSync(this.root, { recursive: true, force: true });
  }

  start(
    command: string,
    args: string[],
    environment: Record<string, string> = {},
    { detached = false } = {},
  ): ChildProcess {
    // On a runner in a cluster (components/runnerSet.ts) these point to that cluster instead of the lab.
    const outside = { PROX_OPS_NODE_NAME: '', PROX_OPS_KUBECONFIG: '' };
    // A direct `pulumi` leaves a kubeconfig there, so the monitor scans only the folder of prox-ops.
    const TMPDIR = args[0] === join(REPOSITORY, 'driver/bin/prox-ops.js') ? this.lab.directory.temporary : this.root;
    const env = { ...this.lab.processEnvironment(), ...outside, TMPDIR, ...this.environment, ...environment };
    const child = spawn(command, args, { cwd: this.project, env, detached, stdio: ['ignore', 'pipe', 'pipe'] });
    this.children.add(child);
    child.on('close', () => this.children.delete(child));
    return child;
  }
}

/** Kills provider hosts that outlived a killed engine. Their environment names the lab's folder. */
function endOrphans(root: string): void {
  for (const pid of readdirSync('/proc').filter((name) => /^\d+$/.test(name))) {
    try {
      if (readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`PULUMI_HOME=${root}/`))
        process.kill(Number(pid), 'SIGKILL');
    } catch {
      // The process has ended, or belongs to another user.
    }
  }
}
