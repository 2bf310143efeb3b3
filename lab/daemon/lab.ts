import { LabDirectory } from './directory.js';
import { Closers } from './closers.js';
import { endLeftovers } from './leftovers.js';
import { checkPorts } from './ports.js';
import { claim, labState, release, alreadyRunning, type LabRecord } from './record.js';
import { type Credentials, makeCredentials } from './credentials.js';
import { compose, type Composition } from './compose.js';
import { ControlServer } from './control-server.js';
import { labEnvironment, resolveEnvironment, type LabEnvironment } from './environment.js';
import { FaultDesk } from './fault-desk.js';
import { EMULATED, type InstalledPlugins, linkPlugins } from './installed-plugins.js';
import { routes, type Controls } from './routes.js';
import { labStatus } from './read-status.js';
import type { LabStatus } from './status.js';
import { productionInventory } from '../inventory/production.js';
import { LAB_STACK } from '../inventory/project.js';
import type { Judgement, SafetyMonitor } from '../monitor/index.js';
import type { ToolName } from '../../tools/index.js';
import { launchersDirectory } from '../locations.js';
import type { Parts } from '../real/parts/index.js';
import type { Durations } from '../world/durations.js';
import type { Inventory, ProxmoxRelease } from '../world/inventory.js';
import { LabNetwork } from '../world/network.js';
import type { World } from '../world/world.js';

export interface LabOptions extends CommonOptions {
  /** Names of the nodes that make the cluster complete. */
  nodes: readonly string[];
  /** Users whose requests are all written to the API server's audit log. */
  auditedUsers?: readonly string[] | undefined;
  /** The stack installs a GitOps tool (prox-ops:gitops). */
  ownGitOps?: boolean | undefined;
  tools: Record<ToolName, string>;
  /** The hypervisors; those of the production cluster by default. */
  inventory?: Inventory;
  /** The folder in which prox-ops runs. The monitor reads the event logs there. */
  project?: string;
}

export interface RealLabOptions extends CommonOptions {
  real: Parts;
}

interface CommonOptions {
  /** Used in messages and in the commands that they suggest. */
  name: string;
  directory: string;
  /** The lab uses the network 127.BASE.0.0/16. */
  base: number;
  durations: 'fastest' | 'realistic' | Durations;
  /** Absolute paths of the programs. */
  tools: Record<'pulumi' | 'talosctl' | 'kubectl', string>;
  proxmox?: ProxmoxRelease;
  /** Provider plugins; emulated ones by default. */
  plugins?: InstalledPlugins;
  /** Value of PULUMI_STACK in the lab's environment; 'lab' by default. */
  stack?: string;
}

/** A running lab. */
export interface Lab extends Controls {
  readonly directory: LabDirectory;
  readonly world: World;
  readonly parts: Composition;
  /** Environment for a child process that uses the lab. Contains secrets. */
  processEnvironment(base?: NodeJS.ProcessEnv): NodeJS.ProcessEnv;
  /** Stops the lab. @returns the monitor's final verdicts. */
  close(): Promise<Judgement>;
}

/**
 * Starts a lab: hypervisors without VMs, an image factory, a LINSTOR controller and the safety monitor.
 * @param signal aborts the start. To stop a running lab, call `close`.
 * @throws LabError when the lab is already running, or its addresses are in use. Nothing is left running then.
 */
export function startLab(options: LabOptions, signal?: AbortSignal): Promise<Lab> {
  return inLabDirectory(options, (directory, closers, record) => start(options, directory, closers, record, signal));
}

/** Claims the lab's directory and runs `start`. If that fails, everything that it added to `closers` is stopped. */
export async function inLabDirectory<T>(
  options: LabOptions | RealLabOptions,
  start: (directory: LabDirectory, closers: Closers, record: LabRecord) => Promise<T>,
): Promise<T> {
  const directory = new LabDirectory(options.directory);
  const found = labState(directory);
  if (found.state === 'running') throw alreadyRunning(found.record);
  directory.create();
  await endLeftovers(directory);
  const closers = new Closers();
  try {
    const record = claim(directory, options.name, options.base, 'real' in options ? 'real' : undefined);
    closers.add(() => release(directory));
    return await start(directory, closers, record);
  } catch (error) {
    await closers.close();
    throw error;
  }
}

/** Deletes the files of the previous run. @returns new credentials. */
export function resetDirectory(
  options: CommonOptions,
  directory: LabDirectory,
  closers: Closers,
): Promise<Credentials> {
  directory.clear();
  if (options.plugins) linkPlugins(directory.plugins, options.plugins);
  closers.add(() => directory.forgetSecrets());
  return makeCredentials(directory);
}

async function start(
  options: LabOptions,
  directory: LabDirectory,
  closers: Closers,
  record: LabRecord,
  signal: AbortSignal | undefined,
): Promise<Lab> {
  const network = new LabNetwork(options.base);
  const inventory = options.inventory ?? productionInventory(network);
  if (options.proxmox) inventory.release = options.proxmox;
  await checkPorts(network, inventory);
  const credentials = await resetDirectory(options, directory, closers);
  const parts = await compose({ ...options, directory, network, inventory, credentials }, closers);
  const lab = new RunningLab(
    directory,
    record,
    parts,
    closers,
    environmentOf(options, directory, parts.world),
    options,
  );
  const server = new ControlServer(credentials.controlToken, routes(lab));
  closers.add(() => server.close());
  await server.listen(network.control, network.ports.lab);
  signal?.throwIfAborted();
  return lab;
}

class RunningLab implements Lab {
  readonly world: World;
  readonly monitor: SafetyMonitor;
  readonly faults: FaultDesk;

  constructor(
    readonly directory: LabDirectory,
    private readonly record: LabRecord,
    readonly parts: Composition,
    private readonly closers: Closers,
    readonly environment: LabEnvironment,
    options: LabOptions,
  ) {
    this.world = parts.world;
    this.monitor = parts.monitor;
    this.faults = new FaultDesk(parts.world.faults, {
      nodes: () => [...new Set([...options.nodes, ...parts.board.machines().map(({ node }) => node)])],
      hosts: () => parts.world.inventory.hosts.map(({ name }) => name),
    });
  }

  processEnvironment(base: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
    return resolveEnvironment(this.environment, base);
  }

  status(): LabStatus {
    return labStatus(this.record, this.parts);
  }

  armed(): Promise<void> {
    return this.parts.armed;
  }

  /** Closes the monitor first: stopping the lab must not count as a violation. */
  async close(): Promise<Judgement> {
    const judgement = await this.monitor.close();
    await this.closers.close();
    return judgement;
  }
}

export function environmentOf(
  { tools, plugins, stack = LAB_STACK }: CommonOptions,
  directory: LabDirectory,
  world: World,
): LabEnvironment {
  const [host] = world.inventory.hosts;
  return labEnvironment({
    directory,
    stack,
    programs: [tools.pulumi, tools.talosctl, tools.kubectl],
    folders: [launchersDirectory(), plugins ? directory.plugins : EMULATED],
    proxmoxEndpoint: `https://${host?.address}:${world.network.ports.proxmox}`,
    // Real plugins poll every second. Emulated clones can be faster, so poll more often.
    pluginPoll: Math.max(15, Math.min(1000, world.durations.clone)),
  });
}
