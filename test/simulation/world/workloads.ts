import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';
import type { VirtualClock } from '../clock';
import type { Any, ApiServer } from './apiServer';
import { Budgets, isReady } from './budgets';

/** Pods that a controller keeps running. */
export interface Workload {
  kind: 'ReplicaSet' | 'StatefulSet' | 'DaemonSet';
  namespace: string;
  name: string;
  /** A DaemonSet has one on each node. */
  replicas?: number;
  /** The most pods that may be missing because of evictions. Undefined: no PodDisruptionBudget. */
  spare?: number;
  /** Its volume, which only one node can use at a time. */
  volume?: string;
  /** It runs only on this node, because of its data. */
  only?: string;
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
  /** Further fields of its pods. */
  spec?: object;
  /** Runs also on control planes. */
  everywhere?: boolean;
}

/** Milliseconds. */
const POD_STARTS = 4_000;
const POD_STOPS = 2_000;
const CONTROLLERS_REACT = 500;
const ATTACHMENTS = '/apis/storage.k8s.io/v1/volumeattachments';

/** The controllers, the scheduler and the kubelets: enough of them to move pods between nodes. */
export class Workloads {
  readonly all: Workload[] = [];
  /** Called when a volume is attached to a node or detached from it. */
  onVolume: (volume: string, node: string, used: boolean) => void = () => undefined;
  /** Whether the kubelet of a node runs its pods. */
  isAlive: (node: string) => boolean = () => true;
  private planned = false;
  /** The number of pods that were created so far. Each pod's uid ends with its own. */
  count = 0;
  private readonly budgets: Budgets;

  constructor(
    private readonly api: ApiServer,
    private readonly clock: VirtualClock,
  ) {
    this.budgets = new Budgets(api, (pods) => {
      const owners = new Set(pods.map((pod) => this.ownerOf(pod)));
      return [...owners].reduce((sum, owner) => sum + (owner?.replicas ?? 0), 0);
    });
  }

  add(workload: Workload): void {
    this.all.push(workload);
    const { namespace, name, spare } = workload;
    if (spare !== undefined)
      this.api.put(`/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets/${name}`, {
        spec: { maxUnavailable: spare, selector: { matchLabels: { app: name } } },
        status: {},
      });
    this.react();
  }

  /** Call after any change of nodes or pods. */
  react(): void {
    if (this.planned) return;
    this.planned = true;
    this.clock.after(CONTROLLERS_REACT, () => {
      this.planned = false;
      this.reconcile();
    });
  }

  /** Pods of the node that a drain has to evict. */
  evictable(node: string): Any[] {
    return this.podsOn(node).filter(
      ({ metadata }) => !['DaemonSet', 'Node'].includes(metadata.ownerReferences[0].kind),
    );
  }

  podsOn(node: string): Any[] {
    return this.api.all('/api/v1/pods').filter(({ spec }) => spec.nodeName === node);
  }

  /** The eviction API. @throws KubernetesError, 429 when a PodDisruptionBudget does not allow it. */
  evict(path: string, uid: string | undefined): void {
    const pod = this.api.at(path);
    const request = `POST ${path}/eviction`;
    if (!pod) throw new KubernetesError(404, 'NotFound', 'not found', request);
    if (uid !== undefined && uid !== pod.metadata.uid)
      throw new KubernetesError(409, 'Conflict', 'another uid', request);
    this.budgets.check(pod, request);
    this.stop(path);
  }

  /** The scheduler binds a waiting pod of this workload to the node. */
  place(name: string, node: string): void {
    const workload = this.all.find((one) => one.name === name);
    if (workload) this.create(workload, node);
  }

  /** Starts a pod that no controller of Kubernetes owns. */
  run(path: string, { metadata, spec }: Any): void {
    this.api.put(path, { metadata: { ...metadata, uid: `${metadata.name}-${this.count++}` }, spec, status: PENDING });
    this.start(path, spec.nodeName);
  }

  /** A volume of a CSI driver, with its claim. */
  addVolume(name: string, driver: string): void {
    const claim = name.replace(/^pvc-/, '');
    this.api.put(`/api/v1/persistentvolumes/${name}`, {
      spec: { csi: { driver, volumeHandle: name }, claimRef: { namespace: 'default', name: claim } },
      status: { phase: 'Bound' },
    });
    this.api.put(`/api/v1/namespaces/default/persistentvolumeclaims/${claim}`, { spec: { volumeName: name } });
  }

  stop(path: string): void {
    const pod = this.api.at(path);
    if (!pod || pod.metadata.deletionTimestamp !== undefined) return;
    this.api.change(path, { metadata: { deletionTimestamp: new Date(this.clock.now()).toISOString() } });
    this.clock.after(POD_STOPS, () => this.finish(path, pod.metadata.uid));
    this.react();
  }

  /** Only its kubelet can confirm that a pod has stopped, unless the node is declared out of service. */
  private finish(path: string, uid: string): void {
    const pod = this.api.at(path);
    if (pod?.metadata.uid !== uid || pod.metadata.finalizers) return;
    const { nodeName } = pod.spec;
    if (nodeName !== undefined && !this.isAlive(nodeName) && !this.isOutOfService(nodeName)) return;
    this.api.remove(path);
    const volume = this.ownerOf(pod)?.volume;
    if (volume !== undefined && nodeName !== undefined) this.detach(volume, nodeName);
    this.react();
  }

  private mayRun({ only, everywhere = false }: Workload, node: string): boolean {
    const taints: Any[] = this.api.at(`/api/v1/nodes/${node}`)?.spec?.taints ?? [];
    const isControlPlane = taints.some(({ key }) => key === 'node-role.kubernetes.io/control-plane');
    return only === undefined ? everywhere || !isControlPlane : only === node;
  }

  private isOutOfService(name: string): boolean {
    const node = this.api.at(`/api/v1/nodes/${name}`);
    return !node || (node.spec?.taints ?? []).some((taint: Any) => taint.key === 'node.kubernetes.io/out-of-service');
  }

  private detach(volume: string, node: string): void {
    this.api.remove(`${ATTACHMENTS}/${volume}`);
    this.onVolume(volume, node, false);
  }

  private ownerOf(pod: Any): Workload | undefined {
    const [owner = {}] = pod.metadata.ownerReferences ?? [];
    return this.all.find(
      ({ kind, name, namespace }) => name === owner.name && kind === owner.kind && namespace === pod.metadata.namespace,
    );
  }

  private podsOf(workload: Workload): Any[] {
    return this.api.all('/api/v1/pods').filter((pod) => this.ownerOf(pod) === workload);
  }

  private reconcile(): void {
    const nodes = this.api.all('/api/v1/nodes');
    this.cleanUp(nodes);
    for (const workload of this.all) this.keep(workload, nodes);
    for (const pod of this.api.all('/api/v1/pods')) if (pod.spec.nodeName === undefined) this.schedule(pod, nodes);
    this.report();
  }

  /** Pods on nodes that are gone, or whose kubelet has been silent for long. */
  private cleanUp(nodes: Any[]): void {
    const names = new Set(nodes.map(({ metadata }) => metadata.name));
    for (const pod of this.api.all('/api/v1/pods')) {
      const { nodeName } = pod.spec;
      if (nodeName === undefined) continue;
      const path = pathOf(pod);
      // The taint has the effect NoExecute, which asks no budget.
      if (this.isOutOfService(nodeName) && this.evictable(nodeName).some((one) => pathOf(one) === path))
        this.stop(path);
      if (!names.has(nodeName)) {
        this.api.remove(path);
        const volume = this.ownerOf(pod)?.volume;
        if (volume !== undefined) this.detach(volume, nodeName);
      } else if (pod.metadata.deletionTimestamp !== undefined) this.finish(path, pod.metadata.uid);
    }
  }

  private keep(workload: Workload, nodes: Any[]): void {
    const pods = this.podsOf(workload);
    if (workload.kind === 'DaemonSet') {
      const wanted = nodes.map(({ metadata }) => metadata.name as string).filter((name) => this.mayRun(workload, name));
      for (const node of wanted.filter((name) => !pods.some(({ spec }) => spec.nodeName === name)))
        this.create(workload, node);
      return;
    }
    // A StatefulSet waits until its old pod is gone.
    const counted = workload.kind === 'StatefulSet' ? pods : pods.filter(({ metadata }) => !metadata.deletionTimestamp);
    for (let left = (workload.replicas ?? 1) - counted.length; left > 0; left--) this.create(workload);
  }

  private create(workload: Workload, nodeName?: string): void {
    const { kind, namespace, name, labels, annotations, spec, volume, only } = workload;
    const id = `${name}-${this.count++}`;
    const path = `/api/v1/namespaces/${namespace}/pods/${id}`;
    this.api.put(path, {
      metadata: {
        uid: id,
        labels: { app: name, ...labels },
        ...(annotations && { annotations }),
        ownerReferences: [{ kind, name, controller: true }],
      },
      spec: {
        ...spec,
        ...(nodeName !== undefined && { nodeName }),
        ...(only !== undefined && { nodeSelector: { 'kubernetes.io/hostname': only } }),
        ...(volume !== undefined && { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: name } }] }),
      },
      status: PENDING,
    });
    if (nodeName !== undefined) this.start(path, nodeName);
  }

  private schedule(pod: Any, nodes: Any[]): void {
    const workload = this.ownerOf(pod);
    if (!workload) return;
    const others = this.podsOf(workload);
    const load = (name: string): number =>
      10 * others.filter(({ spec }) => spec.nodeName === name).length + this.podsOn(name).length;
    const free = nodes
      .filter(({ spec, status }) => spec?.unschedulable !== true && status.conditions[0].status === 'True')
      .map(({ metadata }) => metadata.name as string)
      .filter((name) => this.mayRun(workload, name))
      .sort((left, right) => load(left) - load(right) || (left < right ? -1 : 1));
    const [node] = free;
    if (node === undefined) {
      if (pod.status.conditions.length === 0) this.api.change(pathOf(pod), { status: UNSCHEDULABLE });
      return;
    }
    if (workload.volume !== undefined && this.api.at(`${ATTACHMENTS}/${workload.volume}`)) return;
    const path = pathOf(pod);
    this.api.change(path, { spec: { nodeName: node }, status: PENDING });
    this.start(path, node);
  }

  private start(path: string, node: string): void {
    const { uid } = this.api.at(path).metadata;
    const workload = this.ownerOf(this.api.at(path));
    if (workload?.volume !== undefined) {
      this.api.put(`${ATTACHMENTS}/${workload.volume}`, {
        spec: {
          nodeName: node,
          source: { persistentVolumeName: workload.volume },
          attacher: this.driverOf(workload.volume),
        },
      });
      this.onVolume(workload.volume, node, true);
    }
    this.clock.after(POD_STARTS, () => {
      const pod = this.api.at(path);
      if (pod?.metadata.uid !== uid || pod.metadata.deletionTimestamp !== undefined) return;
      if (this.isAlive(node)) this.api.change(path, running(new Date(this.clock.now()).toISOString()));
      this.react();
    });
  }

  private driverOf(volume: string): string {
    return this.api.at(`/api/v1/persistentvolumes/${volume}`).spec.csi.driver;
  }

  /** After a node came back, its kubelet starts its pods again. */
  restart(node: string): void {
    for (const pod of this.podsOn(node)) {
      const path = pathOf(pod);
      if (pod.metadata.deletionTimestamp !== undefined) this.finish(path, pod.metadata.uid);
      else if (!isReady(pod)) this.start(path, node);
    }
    this.react();
  }

  /** A node's kubelet is silent: its pods count as not Ready. */
  fail(node: string): void {
    for (const pod of this.podsOn(node)) this.api.change(pathOf(pod), { status: { conditions: [] } });
    this.react();
  }

  private report(): void {
    this.budgets.report();
    const dns = this.all.find(({ name }) => name === 'coredns');
    if (dns) this.reportDns(dns.replicas ?? 0, this.podsOf(dns).filter(isReady));
  }

  private reportDns(replicas: number, ready: Any[]): void {
    const deployment = '/apis/apps/v1/namespaces/kube-system/deployments/coredns';
    if (this.api.at(deployment)?.status.availableReplicas === ready.length) return;
    const metadata = { labels: { 'k8s-app': 'kube-dns' } };
    this.api.put(deployment, { metadata, spec: { replicas }, status: { availableReplicas: ready.length } });
    this.api.put('/apis/discovery.k8s.io/v1/namespaces/kube-system/endpointslices/kube-dns', {
      metadata: { labels: { 'kubernetes.io/service-name': 'kube-dns' } },
      endpoints: ready.map(({ metadata: { name } }) => ({ addresses: [name], conditions: { ready: true } })),
    });
  }
}

const PENDING = { phase: 'Pending', conditions: [] };
const UNSCHEDULABLE = { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] };

function running(since: string): Any {
  const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: since }];
  return { status: { phase: 'Running', conditions, containerStatuses: [{ ready: true }] } };
}

function pathOf({ metadata }: Any): string {
  return `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}`;
}
