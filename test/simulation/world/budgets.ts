import { KubernetesError } from '@prox-ops/operations/clients/kubernetes';
import type { Any, ApiServer } from './apiServer';

const BUDGETS = '/apis/policy/v1/poddisruptionbudgets';

interface BudgetStatus {
  disruptionsAllowed: number;
  currentHealthy: number;
  desiredHealthy: number;
  expectedPods: number;
}

/** PodDisruptionBudgets: the controller that reports them, and the eviction API that obeys them. */
export class Budgets {
  constructor(
    private readonly api: ApiServer,
    /** How many pods the controllers of these pods should keep running. */
    private readonly replicasOf: (pods: Any[]) => number,
  ) {}

  /** As in Kubernetes' pkg/registry/core/pod/storage/eviction.go. @throws KubernetesError if the pod must stay. */
  check(pod: Any, request: string): void {
    if (pod.status.phase !== 'Running') return;
    const budgets = this.api.all(BUDGETS).filter((budget) => selects(budget, pod));
    if (budgets.length > 1)
      throw new KubernetesError(500, 'InternalError', 'This pod has more than one PodDisruptionBudget', request);
    if (budgets.length === 0) return;
    const { disruptionsAllowed, currentHealthy, desiredHealthy } = this.statusOf(budgets[0]);
    if (!isReady(pod) && desiredHealthy > 0 && currentHealthy >= desiredHealthy) return;
    if (disruptionsAllowed === 0)
      throw new KubernetesError(429, 'TooManyRequests', "would violate the pod's disruption budget", request);
  }

  report(): void {
    for (const budget of this.api.all(BUDGETS)) {
      const { namespace, name } = budget.metadata;
      const status = this.statusOf(budget);
      const known = budget.status ?? {};
      if (Object.entries(status).some(([key, value]) => known[key] !== value))
        this.api.change(`/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets/${name}`, { status });
    }
  }

  private statusOf(budget: Any): BudgetStatus {
    const { minAvailable, maxUnavailable } = budget.spec;
    const pods = this.api.all('/api/v1/pods').filter((pod) => selects(budget, pod));
    const expectedPods = minAvailable === undefined ? this.replicasOf(pods) : pods.length;
    const desiredHealthy = minAvailable ?? Math.max(0, expectedPods - maxUnavailable);
    const currentHealthy = pods.filter(isReady).length;
    const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
    return { disruptionsAllowed, currentHealthy, desiredHealthy, expectedPods };
  }
}

function selects({ metadata, spec }: Any, pod: Any): boolean {
  if (metadata.namespace !== pod.metadata.namespace) return false;
  const { labels = {} } = pod.metadata;
  return Object.entries(spec.selector.matchLabels).every(([key, value]) => labels[key] === value);
}

export function isReady({ metadata, status }: Any): boolean {
  return status.conditions[0]?.status === 'True' && metadata.deletionTimestamp === undefined;
}
