import type { V1Node, V1Pod } from '@kubernetes/client-node';
import type { Machine, World } from '../world/world.js';
import { ApiError, ifExists, retryOnConflict } from './connection.js';
import type { Gate } from './gate.js';
import { CSI_DRIVER, DEVICE_PLUGIN, KUBELET_LABEL, KUBELET_UP, NEVER_READY, NO_NETWORK } from './names.js';
import { bootStatus, deviceStatus, gpuCount, machineId, registeredNode, restartStatus } from './node-object.js';
import { restartedPod } from './pod-restart.js';
import type { Session } from './session.js';
import { isMirrorPod, isOutdated, mirrorPods } from './static-pods.js';
import { isNetworkPod } from './workloads/network.js';

/** One run of a kubelet. */
interface Run {
  machine: Machine;
  over: AbortController;
  registered: boolean;
  /** Whether the machine has booted since the Node's last status. Set at the first attempt to register. */
  booted?: boolean;
  /** Whether the node has no network plugin yet. A boot deletes the plugin's configuration until its pod runs again. */
  offline: boolean;
}

const RETRY_PAUSE = 500;
const TRIES = 20;

/**
 * Starts and stops the emulated kubelets. While a kubelet runs, kwok sends its heartbeats and runs its pods: it does so
 * for every Node with the lab's label. A Node gets this label after its registration and loses it when its machine
 * stops.
 */
export class Kubelets {
  private readonly runs = new Map<string, Run>();
  /**
   * The tasks of each node, one after the other. Otherwise a kubelet that stops at once could stop before its start.
   */
  private readonly queues = new Map<string, Promise<void>>();
  private session: Session | undefined;

  constructor(
    private readonly world: World,
    private readonly api: Gate<Session>,
    private readonly onChange: (node: string) => void,
  ) {
    world.events.on('machine.static-pods', ({ node, version, revision }) => {
      const [{ session }, machine] = [this, this.runs.get(node)?.machine];
      if (!machine || machine.staticPodsRevision === revision) return;
      Object.assign(machine, { staticPods: version, staticPodsRevision: revision });
      if (session) this.enqueue(node, () => this.recreateMirrorPods(session, machine));
    });
    world.events.on('machine.kubelet', ({ node, runs }) => {
      if (runs) this.enqueue(node, () => this.registerIfDeleted(node));
    });
    world.faults.onChange(({ name, subject }, change) => {
      if (name === 'never-ready' && change === 'cleared') this.enqueue(subject, () => this.clearNeverReady(subject));
    });
  }

  attach(session: Session | undefined): void {
    this.session = session;
    session?.onPod((pod, gone) => this.onPod(session, pod, gone));
  }

  /** After a new API server has started: kubelets of machines that kept running register again. */
  reconnect(): void {
    for (const { registered, machine } of [...this.runs.values()]) if (registered) this.up(machine);
  }

  up(machine: Machine): void {
    this.runs.get(machine.node)?.over.abort();
    const run: Run = { machine, over: new AbortController(), registered: false, offline: false };
    this.runs.set(machine.node, run);
    this.enqueue(machine.node, () => this.start(run));
  }

  down(node: string): void {
    const run = this.runs.get(node);
    run?.over.abort();
    this.runs.delete(node);
    this.onChange(node);
    this.enqueue(node, async () => {
      const label = { metadata: { labels: { [KUBELET_LABEL]: null } } };
      if (this.session) await ifExists(this.session.connection.patch(nodePath(node), 'merge', label));
    });
  }

  /** The node's machine, if its kubelet runs and has registered. */
  serving(node: string): Machine | undefined {
    const run = this.runs.get(node);
    return run?.registered ? run.machine : undefined;
  }

  /** A kubelet creates its Node only when it starts. */
  private async registerIfDeleted(node: string): Promise<void> {
    const [{ session }, machine] = [this, this.serving(node)];
    if (!session || !machine || (await ifExists(session.connection.get<V1Node>(nodePath(node))))) return;
    if (this.serving(node) === machine) this.up(machine);
  }

  private enqueue(node: string, work: () => Promise<void>): void {
    const before = this.queues.get(node) ?? Promise.resolve();
    const next = before.then(work).catch((error: unknown) => this.failed(node, error));
    this.queues.set(node, next);
  }

  private failed(node: string, error: unknown): void {
    // After a wipe, or when the lab stops, there is no API server.
    if (this.world.signal.aborted || !this.session || (error as Error).name === 'AbortError') return;
    this.world.events.emit({ type: 'lab.failure', part: `kubelet ${node}`, message: String(error) });
  }

  private async start(run: Run): Promise<void> {
    const signal = AbortSignal.any([run.over.signal, this.world.signal]);
    await this.world.clock.delay(this.world.durations.kubelet, signal);
    for (let left = TRIES; ; left -= 1) {
      try {
        return await this.register(await this.api.wait(signal), run);
      } catch (error) {
        if (signal.aborted || left <= 1) throw error;
        await this.world.clock.delay(RETRY_PAUSE, signal);
      }
    }
  }

  /**
   * Same order as a real kubelet: the Node, the containers that a boot ended, the static pods. Heartbeats and pods
   * start after the patch of the label.
   */
  private async register(session: Session, run: Run): Promise<void> {
    const { machine } = run;
    const existing = await ifExists(session.connection.get<V1Node>(nodePath(machine.node)));
    run.booted ??= existing?.status?.nodeInfo?.bootID !== machine.bootId;
    const node = await retryOnConflict(() => this.putNode(session, machine));
    await this.putStatus(session, machine, run.booted);
    await this.putCsiNode(session, node);
    const isNewMachine = existing?.status?.nodeInfo?.machineID !== machineId(machine);
    if (run.booted) await this.restartContainers(session, machine.node, isNewMachine);
    await this.putMirrorPods(session, machine, node);
    if (run.over.signal.aborted) return;
    const never = this.world.faults.has('never-ready', machine.node) ? 'true' : null;
    run.offline = run.booted || existing?.metadata?.annotations?.[NO_NETWORK] !== undefined;
    const annotations = { [NEVER_READY]: never, [NO_NETWORK]: run.offline ? 'true' : null };
    const metadata = { labels: { [KUBELET_LABEL]: KUBELET_UP }, annotations };
    await session.connection.patch(nodePath(machine.node), 'merge', { metadata });
    run.registered = true;
    if (session.podsOn(machine.node).some((pod) => isNetworkPod(pod) && isReady(pod))) await this.connect(session, run);
    this.onChange(machine.node);
    await this.offerExistingGpus(session, machine);
  }

  /** If the device plugin was ready before the kubelet had registered, no further event will report it. */
  private async offerExistingGpus(session: Session, machine: Machine): Promise<void> {
    if (gpuCount(machine, this.world.inventory) === 0) return;
    const path = `/api/v1/pods?fieldSelector=${encodeURIComponent(`spec.nodeName=${machine.node}`)}`;
    const { items } = await session.connection.get<{ items: V1Pod[] }>(path);
    if (items.some((pod) => isDevicePlugin(pod) && isReady(pod))) await this.offerGpus(session, machine);
  }

  private async putNode({ connection }: Session, machine: Machine): Promise<V1Node> {
    const existing = await ifExists(connection.get<V1Node>(nodePath(machine.node)));
    const node = registeredNode(machine, existing);
    return existing ? connection.replace(nodePath(machine.node), node) : connection.create('/api/v1/nodes', node);
  }

  private async putStatus({ connection }: Session, machine: Machine, booted: boolean): Promise<void> {
    const status = booted
      ? bootStatus(machine, this.world.inventory, new Date(this.world.clock.now()))
      : restartStatus(machine);
    await connection.patch(`${nodePath(machine.node)}/status`, 'strategic', status);
  }

  /** The kubelet writes this when the CSI driver registers. */
  private async putCsiNode({ connection }: Session, node: V1Node): Promise<void> {
    const name = node.metadata!.name!;
    await connection.patch(`/apis/storage.k8s.io/v1/csinodes/${name}?fieldManager=kubelet&force=true`, 'apply', {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSINode',
      metadata: { name, ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name, uid: node.metadata!.uid! }] },
      spec: { drivers: [{ name: CSI_DRIVER, nodeID: name, topologyKeys: ['linbit.com/hostname'] }] },
    });
  }

  private async restartContainers({ connection }: Session, node: string, isNewMachine: boolean): Promise<void> {
    const path = `/api/v1/pods?fieldSelector=${encodeURIComponent(`spec.nodeName=${node}`)}`;
    const { items } = await connection.get<{ items: V1Pod[] }>(path);
    const now = new Date(this.world.clock.now());
    await Promise.all(
      items.map(async (pod) => {
        if (isMirrorPod(pod)) return void (await ifExists(connection.delete(podPath(pod), { gracePeriodSeconds: 0 })));
        const restarted = restartedPod(pod, now, isNewMachine);
        if (!restarted) return;
        await ifExists(connection.patch(podPath(pod), 'merge', restarted.metadata));
        await ifExists(connection.patch(`${podPath(pod)}/status`, 'strategic', restarted.status));
      }),
    );
  }

  private async putMirrorPods({ connection }: Session, machine: Machine, node: V1Node): Promise<void> {
    const areRunning = machine.staticPods !== '';
    for (const pod of mirrorPods(machine, node, new Date(this.world.clock.now()))) {
      const shown = await ifExists(connection.get<V1Pod>(podPath(pod)));
      if (shown && isOutdated(shown, pod)) await ifExists(connection.delete(podPath(pod), { gracePeriodSeconds: 0 }));
      if (areRunning) await ifMissing(connection.create('/api/v1/namespaces/kube-system/pods', pod));
    }
  }

  private onPod(session: Session, pod: V1Pod, gone: boolean): void {
    const node = pod.spec?.nodeName;
    const run = node === undefined ? undefined : this.runs.get(node);
    if (!run) return;
    const { machine } = run;
    // Also while the kubelet registers: it may have created the pod already.
    if (gone && isMirrorPod(pod)) this.enqueue(machine.node, () => this.recreateMirrorPods(session, machine));
    if (gone || !run.registered || !isReady(pod)) return;
    if (isNetworkPod(pod)) this.networkStarted(session, machine.node);
    if (isDevicePlugin(pod)) this.enqueue(machine.node, () => this.offerGpus(session, machine));
  }

  private networkStarted(session: Session, node: string): void {
    const run = this.runs.get(node);
    if (run?.offline === true) this.enqueue(node, () => this.connect(session, run));
  }

  /** The network plugin is configured, so the kubelet may report Ready. */
  private async connect({ connection }: Session, run: Run): Promise<void> {
    if (!run.offline) return;
    run.offline = false;
    await ifExists(
      connection.patch(nodePath(run.machine.node), 'merge', { metadata: { annotations: { [NO_NETWORK]: null } } }),
    );
  }

  /** If someone deletes a mirror pod, the kubelet recreates it: static pods cannot be deleted through the API. */
  private async recreateMirrorPods(session: Session, machine: Machine): Promise<void> {
    const node = await ifExists(session.connection.get<V1Node>(nodePath(machine.node)));
    if (node && this.serving(machine.node) === machine) await this.putMirrorPods(session, machine, node);
  }

  private async offerGpus(session: Session, machine: Machine): Promise<void> {
    const gpus = gpuCount(machine, this.world.inventory);
    if (gpus === 0 || this.serving(machine.node) !== machine) return;
    await ifExists(session.connection.patch(`${nodePath(machine.node)}/status`, 'strategic', deviceStatus(gpus)));
  }

  private async clearNeverReady(node: string): Promise<void> {
    const annotation = { metadata: { annotations: { [NEVER_READY]: null } } };
    if (this.session) await ifExists(this.session.connection.patch(nodePath(node), 'merge', annotation));
  }
}

export function nodePath(node: string): string {
  return `/api/v1/nodes/${node}`;
}

export function podPath(pod: V1Pod): string {
  return `/api/v1/namespaces/${pod.metadata!.namespace}/pods/${pod.metadata!.name}`;
}

export function isReady(object: V1Pod | V1Node): boolean {
  return object.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
}

function isDevicePlugin(pod: V1Pod): boolean {
  return pod.metadata?.labels?.[DEVICE_PLUGIN.label] === DEVICE_PLUGIN.value;
}

async function ifMissing(creation: Promise<unknown>): Promise<void> {
  try {
    await creation;
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 409) throw error;
  }
}
