import {
  ApiException,
  CoordinationV1Api,
  CoreV1Api,
  CustomObjectsApi,
  type Informer,
  KubeConfig,
  type KubernetesListObject,
  type KubernetesObject,
  makeInformer,
  PolicyV1Api,
  type V1Node,
  type V1PodDisruptionBudget,
} from '@kubernetes/client-node';
import { setMaxListeners } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type CephCluster, CephCopies, localCopy, longhornCopy, type LonghornReplica } from './copies.js';
import type { BudgetStatus, KubernetesSink, KubernetesSource, NodeStatus } from './kubernetes.js';
import { WrittenData } from './written-data.js';

/** Milliseconds before a broken watch is restarted. */
const PAUSE = 200;
const ROLLOUT_LEASE = 'metadata.name=prox-ops-rollout';
/** With their API groups. */
const WORKLOADS = { deployments: 'apps', statefulsets: 'apps', daemonsets: 'apps', cronjobs: 'batch' };

/** The Kubernetes API, through a separate client. Reopens broken watches. */
export class LiveKubernetes implements KubernetesSource {
  private readonly config = new KubeConfig();
  private readonly core: CoreV1Api;
  private readonly policy: PolicyV1Api;
  private readonly custom: CustomObjectsApi;
  private readonly informers: Informer<KubernetesObject>[] = [];
  private readonly stopping = new AbortController();

  /** @param kubeconfig in YAML. */
  constructor(kubeconfig: string) {
    // Each informer listens while it waits for its start, and there are more of them than Node expects.
    setMaxListeners(0, this.stopping.signal);
    this.config.loadFromString(kubeconfig);
    this.core = this.config.makeApiClient(CoreV1Api);
    this.policy = this.config.makeApiClient(PolicyV1Api);
    this.custom = this.config.makeApiClient(CustomObjectsApi);
  }

  start(sink: KubernetesSink): void {
    this.watch('/api/v1/nodes', () => this.core.listNode(), {
      seen: (node) => sink.node(nameOf(node), nodeStatus(node)),
      gone: (node) => sink.node(nameOf(node), undefined),
    });
    const written = this.followData(sink);
    const ceph = new CephCopies((key, copy) => sink.copy(key, copy));
    this.watch('/api/v1/pods', () => this.core.listPodForAllNamespaces(), {
      seen: (pod) => {
        sink.pod(keyOf(pod), pod.metadata?.labels ?? {});
        ceph.onPod(keyOf(pod), pod);
        written.onPod(pod);
      },
      gone: (pod) => {
        sink.pod(keyOf(pod), undefined);
        ceph.podGone(keyOf(pod));
      },
    });
    this.watchCustom<LonghornReplica>('longhorn.io', 'v1beta2', 'replicas', {
      seen: (replica) => sink.copy(`replica ${keyOf(replica)}`, longhornCopy(replica)),
      gone: (replica) => sink.copy(`replica ${keyOf(replica)}`, undefined),
    });
    this.watchCustom<CephCluster>('ceph.rook.io', 'v1', 'cephclusters', {
      seen: (cluster) => ceph.onCluster(cluster),
      gone: () => undefined,
    });
    this.watch('/apis/policy/v1/poddisruptionbudgets', () => this.policy.listPodDisruptionBudgetForAllNamespaces(), {
      seen: (budget) => sink.budget(keyOf(budget), budgetStatus(budget)),
      gone: (budget) => sink.budget(keyOf(budget), undefined),
    });
    const leases = `/apis/coordination.k8s.io/v1/leases?fieldSelector=${encodeURIComponent(ROLLOUT_LEASE)}`;
    this.watch(leases, () => this.listLeases(), {
      seen: (lease) => sink.lease(leasedNodes(lease)),
      gone: () => sink.lease([]),
    });
  }

  async readLease(): Promise<string[]> {
    return (await this.listLeases()).items.flatMap(leasedNodes);
  }

  async readNode(name: string): Promise<NodeStatus | undefined> {
    try {
      return nodeStatus(await this.core.readNode({ name }));
    } catch (error) {
      if (error instanceof ApiException && error.code === 404) return undefined;
      throw error;
    }
  }

  stop(): void {
    this.stopping.abort();
    for (const informer of this.informers) void informer.stop();
  }

  private listLeases(): Promise<KubernetesListObject<KubernetesObject>> {
    return this.config.makeApiClient(CoordinationV1Api).listLeaseForAllNamespaces({ fieldSelector: ROLLOUT_LEASE });
  }

  private followData(sink: KubernetesSink): WrittenData {
    const written = new WrittenData((key, copy) => sink.copy(key, copy));
    this.watch('/api/v1/persistentvolumes', () => this.core.listPersistentVolume(), {
      seen: (volume) => {
        sink.copy(`volume ${nameOf(volume)}`, localCopy(volume));
        written.onVolume(volume);
        const { namespace, name } = volume.spec?.claimRef ?? {};
        if (name !== undefined) sink.claim(nameOf(volume), `${namespace}/${name}`, volume.metadata?.uid);
      },
      gone: (volume) => {
        sink.copy(`volume ${nameOf(volume)}`, undefined);
        written.onVolume(volume, true);
      },
    });
    for (const [plural, group] of Object.entries(WORKLOADS))
      this.watchCustom(group, 'v1', plural, { seen: () => undefined, gone: (one) => written.workloadGone(keyOf(one)) });
    return written;
  }

  private watchCustom<T extends KubernetesObject>(
    group: string,
    version: string,
    plural: string,
    callbacks: { seen: (object: T) => void; gone: (object: T) => void },
  ): void {
    const list = async (): Promise<KubernetesListObject<T>> =>
      (await this.custom.listClusterCustomObject({ group, version, plural })) as KubernetesListObject<T>;
    this.watch<T>(`/apis/${group}/${version}/${plural}`, list, callbacks);
  }

  private watch<T extends KubernetesObject>(
    path: string,
    list: () => Promise<KubernetesListObject<T>>,
    callbacks: { seen: (object: T) => void; gone: (object: T) => void },
  ): void {
    const informer = makeInformer<T>(this.config, path, list);
    informer.on('add', callbacks.seen);
    informer.on('update', callbacks.seen);
    informer.on('delete', callbacks.gone);
    informer.on('error', () => void this.begin(informer, PAUSE));
    this.informers.push(informer);
    void this.begin(informer, 0);
  }

  private async begin(informer: { start(): Promise<void> }, pause: number): Promise<void> {
    const { signal } = this.stopping;
    for (let wait = pause; !signal.aborted; wait = PAUSE) {
      try {
        await sleep(wait, undefined, { signal });
        await informer.start();
        return;
      } catch {
        // The API does not answer. Try again.
      }
    }
  }
}

function nameOf(object: KubernetesObject): string {
  return object.metadata?.name ?? '';
}

function keyOf(object: KubernetesObject): string {
  return `${object.metadata?.namespace ?? ''}/${nameOf(object)}`;
}

/** One annotation has the first node, and another one the other nodes of a batch. */
function leasedNodes({ metadata }: KubernetesObject): string[] {
  const { 'prox-ops.io/node': first, 'prox-ops.io/mates': mates = '[]' } = metadata?.annotations ?? {};
  return first ? [first, ...(JSON.parse(mates) as { node: string }[]).map(({ node }) => node)] : [];
}

function nodeStatus(node: V1Node): NodeStatus {
  const ready = node.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True';
  return { ready, cordoned: node.spec?.unschedulable === true };
}

function budgetStatus({ metadata, spec, status }: V1PodDisruptionBudget): BudgetStatus {
  return {
    namespace: metadata?.namespace ?? '',
    name: metadata?.name ?? '',
    selector: {
      matchLabels: spec?.selector?.matchLabels ?? {},
      matchExpressions: spec?.selector?.matchExpressions ?? [],
    },
    currentHealthy: status?.currentHealthy ?? 0,
    desiredHealthy: status?.desiredHealthy ?? 0,
  };
}
