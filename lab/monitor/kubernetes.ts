/** Whether a Kubernetes node is available. */
export interface NodeStatus {
  ready: boolean;
  /** From spec.unschedulable. */
  cordoned: boolean;
}

/** The last status of a PodDisruptionBudget. */
export interface BudgetStatus {
  namespace: string;
  name: string;
  selector: LabelSelector;
  currentHealthy: number;
  desiredHealthy: number;
}

export interface LabelSelector {
  matchLabels?: Record<string, string>;
  matchExpressions?: { key: string; operator: string; values?: string[] }[];
}

/** Receives the events of Kubernetes' watches. `undefined` means that the object was deleted. */
export interface KubernetesSink {
  node(name: string, status: NodeStatus | undefined): void;
  budget(key: string, status: BudgetStatus | undefined): void;
  /** `key` is NAMESPACE/NAME. */
  pod(key: string, labels: Record<string, string> | undefined): void;
  /** A copy of a volume on a node's disk, as its storage system reports it. */
  copy(key: string, copy: VolumeCopy | undefined): void;
  /** @param claim NAMESPACE/NAME of the claim that has this PersistentVolume. */
  claim(volume: string, claim: string, uid?: string): void;
  /** The nodes that the rollout lease names. */
  lease(nodes: string[]): void;
}

/** What the monitor needs from the Kubernetes API. */
export interface KubernetesSource {
  /** Starts the watches. Existing objects are reported first. */
  start(sink: KubernetesSink): void;
  /** A consistent read, newer than all watch events so far. @throws if the API does not answer. */
  readNode(name: string): Promise<NodeStatus | undefined>;
  /** The same for the nodes that the rollout lease names. */
  readLease(): Promise<string[]>;
  stop(): void;
}

/** Whether labels match a selector. An empty selector matches everything. */
export function selects(selector: LabelSelector, labels: Record<string, string>): boolean {
  const equal = Object.entries(selector.matchLabels ?? {}).every(([key, value]) => labels[key] === value);
  return equal && (selector.matchExpressions ?? []).every((expression) => fits(expression, labels[expression.key]));
}

function fits({ operator, values = [] }: { operator: string; values?: string[] }, value: string | undefined): boolean {
  switch (operator) {
    case 'In':
      return value !== undefined && values.includes(value);
    case 'NotIn':
      return value === undefined || !values.includes(value);
    case 'Exists':
      return value !== undefined;
    case 'DoesNotExist':
      return value === undefined;
    default:
      return false;
  }
}

/** A complete copy of a volume on a node's disk. */
export interface VolumeCopy {
  volume: string;
  node: string;
  /** The directory that it is in; absent if it is on a separate device. */
  path?: string;
  /** Nothing replicates it: what other nodes have under this name is other data. */
  unique?: true;
}
