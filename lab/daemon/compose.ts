import { join } from 'node:path';
import { Board } from './board.js';
import type { Closers } from './closers.js';
import type { Credentials } from './credentials.js';
import { ObservedKubernetes } from './observed-kubernetes.js';
import { machineSecrets } from './secrets.js';
import { ServiceWatch } from './service.js';
import { makeWorld, type WorldOptions } from './world.js';
import { KubernetesCluster, LAB_USERS, PROGRAMS } from '../kubernetes/index.js';
import { LinstorController, startLinstor } from '../linstor/index.js';
import { stackFilesIn } from '../monitor/consent.js';
import { auditPolicy, SafetyMonitor } from '../monitor/index.js';
import { hostCertificate, ProxmoxCluster, startProxmox } from '../proxmox/index.js';
import { SystemDisk } from '../talos/disk.js';
import { ImageFactory, TalosFleet } from '../talos/index.js';
import type { ToolName } from '../../tools/index.js';
import type { Machine, World } from '../world/world.js';
import { BareMetal } from '../world/bare-metal.js';

/** Milliseconds between scans of files and process lists for leaked secrets. Events trigger scans as well. */
const SCAN_INTERVAL = 1_000;

export interface CompositionOptions extends WorldOptions {
  credentials: Credentials;
  project?: string;
  nodes: readonly string[];
  /** Users whose requests are all written to the API server's audit log. */
  auditedUsers?: readonly string[] | undefined;
  /** The stack installs a GitOps tool (prox-ops:gitops). */
  ownGitOps?: boolean | undefined;
  tools: Record<ToolName, string>;
}

/** The emulated systems of a lab. */
export interface Composition {
  world: World;
  board: Board;
  monitor: SafetyMonitor;
  images: ImageFactory;
  proxmox: ProxmoxCluster;
  metal: BareMetal;
  talos: TalosFleet;
  linstor: LinstorController;
  kubernetes: KubernetesCluster;
  /** Resolves when the cluster is complete, runs its workloads and is monitored. */
  armed: Promise<void>;
}

/** Creates the emulated systems and starts their APIs. `closers` stops them. */
export async function compose(options: CompositionOptions, closers: Closers): Promise<Composition> {
  const world = makeWorld(options, closers);
  // The monitor subscribes first. A later subscriber may emit events itself, and the monitor must get them in order.
  const monitor: SafetyMonitor = makeMonitor(world, options, () => parts.proxmox);
  closers.add(() => monitor.close());
  const board = new Board();
  world.events.subscribe((event) => board.apply(event));
  const parts = createParts(world, monitor, options, closers);
  watchMachineSecrets(world, monitor, (node) => parts.talos.byNode(node));
  await listen(world, parts, options.credentials, closers);
  return { world, board, monitor, ...parts };
}

type Parts = Omit<Composition, 'world' | 'board' | 'monitor'>;

/** Some parts depend on each other, so some dependencies are passed as functions. */
function createParts(
  world: World,
  monitor: SafetyMonitor,
  { tools, nodes, auditedUsers, ownGitOps = false }: CompositionOptions,
  closers: Closers,
): Parts {
  const images = new ImageFactory(world);
  const proxmox = new ProxmoxCluster(world, { resolveImage: (url) => images.resolveImage(url) });
  const metal = new BareMetal(world, proxmox);
  const linstor = new LinstorController(world);
  const kubernetes: KubernetesCluster = new KubernetesCluster(world, {
    machines: () => talos,
    storage: linstor,
    binaries: tools,
    auditPolicy: auditPolicy(auditedUsers ?? []),
  });
  closers.add(() => kubernetes.close());
  const service = new ServiceWatch({
    world,
    monitor,
    linstor,
    nodes,
    ownGitOps,
    kubernetes: () => kubernetes,
    machine: (node) => talos.byNode(node),
  });
  const talos: TalosFleet = new TalosFleet(world, {
    hypervisors: metal,
    kubernetes: new ObservedKubernetes(kubernetes, service),
    storage: linstor,
    images,
    talosctl: tools.talosctl,
  });
  closers.add(() => talos.close());
  return { images, proxmox, metal, talos, linstor, kubernetes, armed: service.armed };
}

function makeMonitor(
  world: World,
  { directory, credentials, project }: CompositionOptions,
  proxmox: () => ProxmoxCluster,
): SafetyMonitor {
  // The demo has its own project.
  const projects = [directory.project, project ?? []].flat();
  const monitor = new SafetyMonitor({
    events: world.events,
    now: () => world.clock.now(),
    verdictFile: directory.verdict,
    auditLog: join(directory.kubernetes, 'audit.log'),
    stackFiles: () => stackFilesIn(projects),
    runLogs: projects.map((folder) => join(folder, '.prox-ops', 'runs')),
    proxmoxParts: () => proxmox().parts(),
    placeOfVm: (vmid) => proxmox().placeOf(vmid),
    proxmoxTokenId: credentials.proxmoxToken.replace(/=.*/, ''),
    labUsers: LAB_USERS,
    scanInterval: SCAN_INTERVAL,
  });
  monitor.addSecret({ label: 'Proxmox API token', value: credentials.proxmoxToken });
  monitor.addSecret({ label: "token of the lab's own API", value: credentials.controlToken });
  // Not the whole folder: it also holds the control plane's keys.
  const programLogs = PROGRAMS.map((program) => join(directory.kubernetes, `${program}.log`));
  monitor.addFiles(
    directory.events,
    directory.log,
    directory.logs,
    join(directory.kubernetes, 'audit.log'),
    ...programLogs,
  );
  monitor.addTemporaryFolder(directory.temporary);
  return monitor;
}

/** Registers the secrets of each new cluster with the monitor. */
function watchMachineSecrets(
  world: World,
  monitor: SafetyMonitor,
  machine: (node: string) => Machine | undefined,
): void {
  const known = new Set<string>();
  let fingerprint = '';
  world.events.on('talos.identity', (event) => (fingerprint = event.fingerprint));
  world.events.on('machine.running', ({ node, role }) => {
    const key = `${fingerprint} ${role}`;
    const hardware = known.has(key) ? undefined : machine(node)?.hardware;
    const configuration = hardware && SystemDisk.of(hardware)?.configuration;
    if (configuration === undefined) return;
    known.add(key);
    for (const secret of machineSecrets(configuration)) monitor.addSecret(secret);
  });
}

async function listen(world: World, parts: Parts, credentials: Credentials, closers: Closers): Promise<void> {
  const { network } = world;
  await listenAsSite(world, parts, credentials, closers);
  const listenOn = { address: network.control, port: network.ports.linstor };
  const linstor = await startLinstor(world, parts.linstor, listenOn);
  closers.add(() => linstor.close());
}

/** Serves the image factory and the API of Proxmox. */
export async function listenAsSite(
  world: World,
  parts: Pick<Parts, 'images' | 'proxmox'>,
  credentials: Credentials,
  closers: Closers,
): Promise<void> {
  await parts.images.start();
  closers.add(() => parts.images.close());
  const proxmox = await startProxmox(world, {
    cluster: parts.proxmox,
    tls: (host) => hostCertificate(credentials.authority, host),
    authority: credentials.authority.crt,
    tokens: [credentials.proxmoxToken],
  });
  closers.add(() => proxmox.close());
}
