import type { V1LabelSelector, V1PodAffinityTerm, V1Taint } from '@kubernetes/client-node';
import { groupBy } from 'es-toolkit/array/groupBy';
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
import { type Lookup, lookupBy } from '../runtime/lookup.js';
import { keysOfLabels, keysOfSelector, selects } from './selectors.js';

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

const byName = lookupBy<KubeObject>(({ metadata }) => [metadata.name]);
const podsByLabel = lookupBy<Pod>(keysOfLabels);
const budgetsBySelector = lookupBy<Budget>(({ spec }) => keysOfSelector(spec?.selector));

/** The state of a cluster for the scheduler's filters. `without` returns a copy, which shares the indexes. */
export class Scene {
  readonly nodes: Node[];
  private readonly byNode: Map<string, Pod[]>;
  /** The pods of the first scene, and how those of this copy differ from them. */
  private readonly first: Pod[];
  private gone: ReadonlySet<Pod>;
  private placed: Pod[];

  constructor(
    private readonly objects: SceneObjects,
    original?: Scene,
  ) {
    this.nodes = objects.nodes;
    this.first = original?.first ?? objects.pods.filter(usesResources);
    this.byNode = new Map(original?.byNode ?? Object.entries(groupBy(this.first, nodeOf)));
    this.gone = original?.gone ?? new Set();
    this.placed = original?.placed ?? [];
  }

  /** The same cluster without these pods, and with these nodes cordoned. */
  without(pods: Pod[], cordoned: string[] = []): Scene {
    const nodes = this.nodes.map((node) => (cordoned.includes(node.metadata.name) ? closed(node) : node));
    const copy = new Scene({ ...this.objects, nodes }, this);
    copy.gone = new Set([...this.gone, ...pods]);
    for (const node of new Set(pods.map(nodeOf))) copy.byNode.set(node, copy.present(this.podsOn(node)));
    return copy;
  }

  /** Changes this scene: the pod runs on that node. */
  place(pod: Pod, nodeName: string): void {
    const running = { ...pod, spec: { ...pod.spec, nodeName } };
    this.placed = [...this.placed, running];
    this.byNode.set(nodeName, [...this.podsOn(nodeName), running]);
  }

  get pods(): Pod[] {
    return this.present([...this.first, ...this.placed]);
  }

  podsBy(lookup: Lookup<Pod>, keys: string[]): Pod[] {
    return this.present([...lookup(this.first, keys), ...lookup(this.placed, keys)]);
  }

  /** In all namespaces. */
  selectedBy(selector: V1LabelSelector | undefined): Pod[] {
    return this.podsBy(podsByLabel, keysOfSelector(selector)).filter((pod) => selects(selector, pod.metadata.labels));
  }

  node(name: string | undefined): Node | undefined {
    return withName(this.nodes, name)[0];
  }

  podsOn(node: string): Pod[] {
    return this.byNode.get(node) ?? [];
  }

  claim(namespace: string, name: string): VolumeClaim | undefined {
    return withName(this.objects.claims, name).find(({ metadata }) => metadata.namespace === namespace);
  }

  volumeOf(claim: VolumeClaim | undefined): Volume | undefined {
    return withName(this.objects.volumes, claim?.spec?.volumeName)[0];
  }

  storageClass(name: string | undefined): StorageClass | undefined {
    return this.objects.classes.find(({ metadata }) => metadata.name === name);
  }

  csiNode(name: string): CsiNode | undefined {
    return this.objects.csiNodes.find(({ metadata }) => metadata.name === name);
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
    return pods.filter((pod) => !this.gone.has(pod));
  }
}

function nodeOf({ spec }: Pod): string {
  return spec?.nodeName ?? '';
}

export function namespaceOf({ metadata }: KubeObject): string {
  return metadata.namespace ?? 'default';
}

function usesResources(pod: Pod): boolean {
  return pod.spec?.nodeName !== undefined && !hasEnded(pod);
}

/** A node after `kubectl cordon`. The node lifecycle controller adds the taint. */
function closed(node: Node): Node {
  const taints = (node.spec?.taints ?? []).filter(({ key }) => key !== CORDON.key);
  return { ...node, spec: { ...node.spec, unschedulable: true, taints: [...taints, CORDON] } };
}

export function withName<T extends KubeObject>(objects: readonly T[], name = ''): T[] {
  return byName(objects, [name]);
}

export function budgetsOf(pod: Pod, budgets: readonly Budget[]): Budget[] {
  return budgetsBySelector(budgets, keysOfLabels(pod)).filter((budget) => covers(budget, pod));
}

export function coveredBy(budget: Budget, pods: readonly Pod[]): Pod[] {
  return podsByLabel(pods, keysOfSelector(budget.spec?.selector)).filter((pod) => covers(budget, pod));
}

export function covers(budget: Budget, pod: Pod): boolean {
  return namespaceOf(budget) === namespaceOf(pod) && selects(budget.spec?.selector, pod.metadata.labels);
}
