import { loadAuthority } from '../world/certificates.js';
import type { ClusterPki, KeyValue, Kubernetes, Machine, Machines, Storage, World } from '../world/world.js';
import { auditLogPath, ControlPlane, type Binaries, type Program } from './control-plane.js';
import { ConnectingPods } from './connecting-pods.js';
import { DiskStorage } from './disk-storage.js';
import { ApiEndpoints } from './endpoints.js';
import { Gate } from './gate.js';
import { HeldPods } from './held-pods.js';
import { IngressAddress } from './ingress.js';
import { KubeletProxies } from './kubelet-proxies.js';
import { isReady, Kubelets } from './kubelets.js';
import { endpointHost, clientKubeconfig } from './pki.js';
import { Session } from './session.js';
import { timing, type Timing } from './timing.js';
import { applyBudgetFault } from './tight-budget.js';
import { Volumes } from './volumes.js';
import { applyTalosManifests } from './workloads/apply.js';

export interface KubernetesDependencies {
  /** A function, because machines and Kubernetes refer to each other. */
  machines: () => Machines;
  storage: Storage;
  binaries: Binaries;
  /** An audit policy in YAML. The requests that it selects are written to `auditLog`. */
  auditPolicy?: string;
  /** Heartbeats, and when a silent node counts as unreachable. Default: scaled with the lab's durations. */
  timing?: Timing;
}

/** The lab's own users in the API server's audit log. */
export const LAB_USERS = ['lab:kubelets', 'lab:observer'] as const;

/** Everything that exists from a bootstrap until the next wipe. */
interface RunningCluster {
  pki: ClusterPki;
  controlPlane: ControlPlane;
  session: Session;
  volumes: Volumes;
  diskStorage: DiskStorage;
  heldPods: HeldPods;
  connectingPods: ConnectingPods;
  proxies: KubeletProxies;
  ingress: IngressAddress;
  over: AbortController;
}

/** A real Kubernetes control plane, with emulated kubelets, CSI driver and load balancer. */
export class KubernetesCluster implements Kubernetes {
  private starting: Promise<RunningCluster> | undefined;
  private closing: Promise<void> | undefined;
  private current: RunningCluster | undefined;
  /** What was on each node's data disk at its last boot. */
  private readonly dataDisks = new Map<string, object | undefined>();
  private pki: ClusterPki | undefined;
  /** A wipe lets it finish. */
  private reading: Promise<unknown> | undefined;
  private readonly api = new Gate<Session>();
  private readonly kubelets: Kubelets;
  private readonly endpoints: ApiEndpoints;

  constructor(
    private readonly world: World,
    private readonly deps: KubernetesDependencies,
  ) {
    this.kubelets = new Kubelets(world, this.api, (node) => this.kubeletChanged(node));
    this.endpoints = new ApiEndpoints(world, deps.machines, (reachable) => this.setReachable(reachable));
    world.signal.addEventListener('abort', () => void this.close(), { once: true });
  }

  /** Path of the audit log. The file exists after the bootstrap. */
  get auditLog(): string {
    return auditLogPath(this.world);
  }

  /** @throws Error with the last log lines if a program does not start. The next call tries again. */
  async bootstrap(pki: ClusterPki, contents: KeyValue[] = []): Promise<void> {
    this.pki ??= pki;
    this.starting ??= this.begin(pki, contents).catch((error: unknown) => {
      this.starting = undefined;
      throw error;
    });
    await this.starting;
  }

  contents(): Promise<KeyValue[]> {
    const contents = this.requireRunning().then(({ controlPlane }) => controlPlane.etcd.contents());
    this.reading = contents.catch(() => undefined);
    return contents;
  }

  kubeletUp(machine: Machine): void {
    if (isControlPlane(machine)) this.serveAt(machine.address);
    this.noteDataDisk(machine);
    this.kubelets.up(machine);
  }

  /** A data disk on local storage cannot follow its node to another host. */
  private noteDataDisk({ node, hardware }: Machine): void {
    const contents = hardware.disks.find(({ slot }) => slot === 'scsi1')?.content;
    if (this.dataDisks.has(node) && this.dataDisks.get(node) !== contents) this.current?.diskStorage.blankDisk(node);
    this.dataDisks.set(node, contents);
  }

  kubeletDown(node: string): void {
    this.kubelets.down(node);
  }

  async wipe(): Promise<void> {
    const cluster = await this.starting?.catch(() => undefined);
    this.starting = undefined;
    this.current = undefined;
    this.pki = undefined;
    this.kubelets.attach(undefined);
    this.api.close();
    this.endpoints.stopServing();
    cluster?.over.abort();
    cluster?.proxies.close();
    cluster?.ingress.close();
    await this.reading;
    await cluster?.controlPlane.stop();
  }

  /** Stops everything. Also called when the lab stops. */
  close(): Promise<void> {
    this.closing ??= this.wipe().then(() => this.endpoints.close());
    return this.closing;
  }

  /** Talos creates it from the cluster's secrets, so it exists before the API server answers. */
  async adminKubeconfig(beforeBootstrap?: ClusterPki): Promise<string> {
    const pki = this.pki ?? beforeBootstrap;
    if (!pki) throw notBootstrapped();
    return this.kubeconfig(pki, pki.endpoint, { commonName: 'admin', organization: 'system:masters' });
  }

  /** For the lab's own checks. It bypasses the endpoints, so it works without quorum and during faults of the API. */
  async observerKubeconfig(): Promise<string> {
    const { pki, controlPlane } = await this.requireRunning();
    const { host, port } = controlPlane.apiServer;
    const server = `https://${host}:${port}`;
    return this.kubeconfig(pki, server, { commonName: 'lab:observer', organization: 'system:masters' });
  }

  /** Whether the node's current kubelet runs and the API server reports the Node as Ready. */
  nodeReady(node: string): boolean {
    const found = this.kubelets.serving(node) && this.current?.session.nodes.get(node);
    return found !== undefined && isReady(found);
  }

  nodeDeleted(node: string): boolean {
    return this.kubelets.serving(node) !== undefined && this.current?.session.nodes.get(node) === undefined;
  }

  pids(): Partial<Record<Program, number>> {
    return this.current?.controlPlane.pids() ?? {};
  }

  private async begin(pki: ClusterPki, contents: KeyValue[]): Promise<RunningCluster> {
    const controlPlane = await ControlPlane.start(this.world, this.deps.binaries, {
      pki,
      contents,
      addresses: this.deps
        .machines()
        .running()
        .filter(isControlPlane)
        .map((machine) => machine.address),
      timing: this.deps.timing ?? timing(this.world.durations),
      ...(this.deps.auditPolicy === undefined ? {} : { auditPolicy: this.deps.auditPolicy }),
    });
    const over = new AbortController();
    const session = await Session.open(controlPlane.connection, AbortSignal.any([over.signal, this.world.signal]));
    this.kubelets.attach(session);
    const volumes = new Volumes(session, this.kubelets, this.deps.storage, this.world);
    const diskStorage = new DiskStorage(this.world, session, this.kubelets);
    applyBudgetFault(this.world, session);
    const heldPods = new HeldPods(this.world, session);
    const connectingPods = new ConnectingPods(this.world, session, this.kubelets, this.deps.machines());
    const proxies = new KubeletProxies(this.world, controlPlane.kubeletServer);
    const ingress = new IngressAddress(this.world, session);
    const cluster = {
      pki,
      controlPlane,
      session,
      volumes,
      diskStorage,
      heldPods,
      connectingPods,
      proxies,
      ingress,
      over,
    };
    this.current = cluster;
    // Machines may have booted while the API server started.
    for (const { address } of this.deps.machines().running().filter(isControlPlane)) this.serveAt(address);
    this.endpoints.open(controlPlane.apiServer, endpointHost(pki));
    this.kubelets.reconnect();
    await applyTalosManifests(controlPlane.connection, pki);
    return cluster;
  }

  private serveAt(address: string): void {
    const cluster = this.current;
    cluster?.controlPlane.serveAt(address).catch((error: unknown) => {
      if (cluster.session.signal.aborted) return;
      this.world.events.emit({ type: 'lab.failure', part: 'kube-apiserver certificate', message: String(error) });
    });
  }

  private kubeletChanged(node: string): void {
    this.current?.volumes.kubeletChanged(node);
    this.current?.proxies.update(node, this.kubelets.serving(node));
  }

  private setReachable(reachable: boolean): void {
    if (reachable && this.current) this.api.open(this.current.session);
    else this.api.close();
  }

  private async requireRunning(): Promise<RunningCluster> {
    if (!this.starting) throw notBootstrapped();
    return this.starting;
  }

  private async kubeconfig(
    pki: ClusterPki,
    server: string,
    subject: { commonName: string; organization: string },
  ): Promise<string> {
    const ca = await loadAuthority(pki.ca.crt, pki.ca.key);
    return clientKubeconfig(ca, pki.clusterName, server, subject);
  }
}

function notBootstrapped(): Error {
  return new Error('Kubernetes: expected a bootstrapped cluster, found none. Bootstrap etcd first');
}

function isControlPlane(machine: Machine): boolean {
  return machine.role === 'controlplane';
}
