import { KubernetesError, type Kubernetes } from '../clients/kubernetes.js';
import type { Condition, ObjectWithConditions, Node } from '../clients/kubernetesObjects.js';
import { STATUS_NAMESPACE } from '../clients/permissions.js';

/**
 * Label of a node that its own driver will not replace: that driver stopped before it. The driver's pods have an
 * affinity that keeps them off such a node. The value is the run's id.
 */
export const AWAITS_REPLACEMENT = 'prox-ops.io/awaits-turn';

/** Condition type in the status of the driver's namespace. */
const IN_PROGRESS = 'RolloutInProgress';

export interface RolloutCondition {
  inProgress: boolean;
  /** CamelCase, for programs. */
  reason: string;
  message: string;
  /** Milliseconds since the epoch: when the rollout began, or ended. */
  since: number;
}

/** Reports the rollout as a condition of the driver's namespace. @returns false when the namespace does not exist. */
export async function reportRolloutStatus(
  kubernetes: Kubernetes,
  { inProgress, since, ...why }: RolloutCondition,
): Promise<boolean> {
  const lastTransitionTime = new Date(since).toISOString().replace(/\.\d+Z$/, 'Z');
  const condition = { type: IN_PROGRESS, status: inProgress ? 'True' : 'False', lastTransitionTime, ...why };
  try {
    // Replaces the whole list. Kubernetes itself writes conditions only to a namespace that is being deleted.
    await kubernetes.patch(`/api/v1/namespaces/${STATUS_NAMESPACE}/status`, { status: { conditions: [condition] } });
    return true;
  } catch (error) {
    if (error instanceof KubernetesError && error.status === 404) return false;
    throw error;
  }
}

/** The condition of the driver's namespace; undefined if it has none. */
export async function readRolloutStatus(kubernetes: Kubernetes): Promise<Condition | undefined> {
  const all = (await kubernetes.list<ObjectWithConditions>('/api/v1/namespaces')) ?? [];
  const own = all.find(({ metadata }) => metadata.name === STATUS_NAMESPACE);
  return own?.status?.conditions?.find(({ type }) => type === IN_PROGRESS);
}

/**
 * Gives a new namespace the condition. Flux takes a missing field for an error, so its gate would never open.
 * The condition is dated 1970, because our health checks excuse a gate that has been waiting since before that date.
 */
export async function reportBuilt(kubernetes: Kubernetes): Promise<void> {
  if (await readRolloutStatus(kubernetes)) return;
  await reportRolloutStatus(kubernetes, { inProgress: false, reason: 'Done', message: 'no rollout yet', since: 0 });
}

/** Keeps drivers off a node until it is replaced. @returns false when the node had the label already. */
export async function forbidDrivers(kubernetes: Kubernetes, node: string, run: string): Promise<boolean> {
  const found = await kubernetes.get<Node>(`/api/v1/nodes/${node}`);
  if (found?.metadata.labels?.[AWAITS_REPLACEMENT] !== undefined) return false;
  await kubernetes.patch(`/api/v1/nodes/${node}`, { metadata: { labels: { [AWAITS_REPLACEMENT]: run } } });
  return true;
}

/** Allows drivers on every node again. @returns the nodes that they were kept off. */
export async function allowDrivers(kubernetes: Kubernetes): Promise<string[]> {
  const all = (await kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  const kept = all.filter(({ metadata }) => metadata.labels?.[AWAITS_REPLACEMENT] !== undefined);
  for (const { metadata } of kept)
    await kubernetes.patch(`/api/v1/nodes/${metadata.name}`, { metadata: { labels: { [AWAITS_REPLACEMENT]: null } } });
  return kept.map(({ metadata }) => metadata.name);
}
