import type { V1PodAffinityTerm, V1Taint } from '@kubernetes/client-node';
import type {
  Volume,
  StorageClass,
  CsiNode,
  VolumeClaim,
  Pod,
  Node,
  KubeObject,
  Budget,
} from '../clients/kubernetesObjects.js';
import { hasEnded } from '../clients/podLife.js';
import { lookupBy } from '../runtime/lookup.js';
import { onceForEach } from '../runtime/onceForEach.js';
import { addAmounts, type Amounts, requestsOf } from './requests.js';
import { lookupBySelector, selectedAmong, selects } from './selectors.js';

/** The taint of a cordoned node. */
export const CORDON: V1Taint = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };

/** The objects that decide where a pod can run. */
export interface SceneObjects {
  nodes: Node[];
  /** All pods. Those that have ended or have no node use no resources. */
  pods: Pod[];
  namespaces: KubeObject[];
  claims: VolumeClaim[];
  volumes: Volume[];
  classes: StorageClass[];
  csiNodes: CsiNode[];
}

const byName = lookupBy<KubeObject>((object) => [
  object.metadata.name,
  `${namespaceOf(object)}/${object.metadata.name}`,
]);
const runningAmong = onceForEach((pods: Pod[]) =>
  pods.filter((pod) => pod.spec?.nodeName !== undefined && !hasEnded(pod)),
);
const groupedByNode = onceForEach((pods: Pod[]) => Map.groupBy(pods, nodeOf));
const requestsOfAll = onceForEach((pods: Pod[]): Amounts => pods.map(requestsOf).reduce(addAmounts, {}));
export const podsByNode = lookupBy<Pod>((pod) => [nodeOf(pod)]);
const budgetsBySelector = lookupBySelector<Budget>(({ spec }) => [spec?.selector]);

/** The state of a cluster for the scheduler's filters. All scenes of the same pods share their indexes. */
export class Scene {
  readonly nodes: Node[];
  private readonly byNode: Map<string, Pod[]>;
  /** The running pods, and the nodes of those that this copy has moved. Undefined: it runs nowhere. */
  private readonly running: Pod[];
  private readonly moved: Map<Pod, string | undefined>;
  /** What `requestsOn` returns for the nodes that `place` has changed. */
  private readonly requests = new Map<string, Amounts>();

  constructor(
    readonly objects: SceneObjects,
    original?: Scene,
  ) {
    this.nodes = objects.nodes;
    this.running = runningAmong(objects.pods);
    this.byNode = new Map(original?.byNode ?? groupedByNode(this.running));
    this.moved = new Map(original?.moved);
  }

  /** The same cluster without these pods, and with these nodes cordoned. */
  without(pods: Pod[], cordoned: string[] = []): Scene {
    const nodes = this.nodes.map((node) => (cordoned.includes(node.metadata.name) ? closed(node) : node));
    const copy = new Scene({ ...this.objects, nodes }, this);
    for (const pod of pods) copy.moved.set(pod, undefined);
    for (const node of new Set(pods.map(nodeOf))) copy.byNode.set(node, copy.present(this.podsOn(node)));
    return copy;
  }

  /** Changes this scene: a pod that `without` has removed runs on that node. */
  place(pod: Pod, nodeName: string): void {
    this.moved.set(pod, nodeName);
    this.requests.set(nodeName, addAmounts({ ...this.requestsOn(nodeName) }, requestsOf(pod)));
    this.byNode.set(nodeName, [...this.podsOn(nodeName), pod]);
  }

  nodeNameOf(pod: Pod): string | undefined {
    return this.moved.has(pod) ? this.moved.get(pod) : pod.spec?.nodeName;
  }

  podsBy<Keys>(lookup: (pods: readonly Pod[], keys: Keys) => Pod[], keys: Keys): Pod[] {
    return this.present(lookup(this.running, keys));
  }

  node(name: string | undefined): Node | undefined {
    return withName(this.nodes, name)[0];
  }

  podsOn(node: string): Pod[] {
    return this.byNode.get(node) ?? [];
  }

  requestsOn(node: string): Amounts {
    return this.requests.get(node) ?? requestsOfAll(this.podsOn(node));
  }

  claim(namespace: string, name: string): VolumeClaim | undefined {
    return withName(this.objects.claims, `${namespace}/${name}`)[0];
  }

  volumeOf(claim: VolumeClaim | undefined): Volume | undefined {
    return withName(this.objects.volumes, claim?.spec?.volumeName)[0];
  }

  storageClass(name: string | undefined): StorageClass | undefined {
    return withName(this.objects.classes, name)[0];
  }

  csiNode(name: string): CsiNode | undefined {
    return withName(this.objects.csiNodes, name)[0];
  }

  /** Whether an affinity term of a pod in namespace `home` matches `other`. */
  matches(term: V1PodAffinityTerm, home: string, other: Pod): boolean {
    const { namespaces = [], namespaceSelector, labelSelector } = term;
    const namespace = namespaceOf(other);
    const own = namespaces.length === 0 && namespaceSelector === undefined && namespace === home;
    const isSelected = selects(namespaceSelector, withName(this.objects.namespaces, namespace)[0]?.metadata.labels);
    return (own || namespaces.includes(namespace) || isSelected) && selects(labelSelector, other.metadata.labels);
  }

  private present(pods: Pod[]): Pod[] {
    return pods.filter((pod) => this.nodeNameOf(pod) !== undefined);
  }
}

function nodeOf({ spec }: Pod): string {
  return spec?.nodeName ?? '';
}

export function namespaceOf({ metadata }: KubeObject): string {
  return metadata.namespace ?? 'default';
}

/** A node after `kubectl cordon`. The node lifecycle controller adds the taint. */
function closed(node: Node): Node {
  const taints = (node.spec?.taints ?? []).filter(({ key }) => key !== CORDON.key);
  return { ...node, spec: { ...node.spec, unschedulable: true, taints: [...taints, CORDON] } };
}

/** @param name also as NAMESPACE/NAME. */
export function withName<T extends KubeObject>(objects: readonly T[], name = ''): T[] {
  return byName(objects, [name]);
}

export function budgetsOf(pod: Pod, budgets: readonly Budget[]): Budget[] {
  return budgetsBySelector(budgets, pod.metadata.labels).filter((budget) => covers(budget, pod));
}

export function coveredBy(budget: Budget, pods: readonly Pod[]): Pod[] {
  return selectedAmong(pods, budget.spec?.selector).filter((pod) => covers(budget, pod));
}

export function covers(budget: Budget, pod: Pod): boolean {
  return namespaceOf(budget) === namespaceOf(pod) && selects(budget.spec?.selector, pod.metadata.labels);
}
