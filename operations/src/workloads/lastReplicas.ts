import type { Budget, VolumeClaim, Pod } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import { budgetsOf, namespaceOf } from '../scheduler/scene.js';
import { boundClaims, byWorkload, isDns, isReplica, whyUnscheduled, withSiblings } from './replicas.js';

/** What decides in which order the pods of a workload may leave. */
export type PacingObjects = { pods: Pod[]; budgets: Budget[]; claims: VolumeClaim[] };

/** A workload with several pods and no budget, whose Ready pods are all on one node. */
export interface LastReplicas {
  workload: string;
  namespace: string;
  ready: Pod[];
  /** Its pods that are not Ready, on any node. */
  others: Pod[];
  /**
   * Whether the drain fails if no pod becomes Ready on another node. Not if only one was Ready before: the others may
   * be broken, or standbys that become Ready only when it is gone.
   */
  required: boolean;
}

/** The workloads that would be down if the drain evicted all pods of the node at once. */
export function lastReplicasOn(node: string, cluster: PacingObjects): LastReplicas[] {
  const replicas = withSiblings(node, cluster.pods).filter((pod) => isLiving(pod) && isReplica(pod));
  return [...byWorkload(replicas)].flatMap(([workload, all]) => {
    const ready = all.filter(isServing);
    const [first] = ready;
    if (!first || all.length < 2 || ready.some(({ spec }) => spec?.nodeName !== node)) return [];
    if (!mayBePaced(ready, all, cluster)) return [];
    const others = all.filter((pod) => !ready.includes(pod));
    return { workload, namespace: namespaceOf(first), ready, others, required: ready.length > 1 || isDns(first) };
  });
}

/** Whether the drain decides when these pods of a workload leave. If they have a budget, the budget decides. */
export function mayBePaced(leaving: Pod[], all: Pod[], { budgets, claims }: PacingObjects): boolean {
  return leaving.every((pod) => budgetsOf(pod, budgets).length === 0) && !mustShareNode(all, claims);
}

/** Whether the pod is on another node, or may still get one. */
export function isOnItsWay(pod: Pod, node: string): boolean {
  return isLiving(pod) && pod.spec?.nodeName !== node && whyUnscheduled(pod) === undefined;
}

/** A volume that only one node can use follows its pods when the last of them has left. */
function mustShareNode(pods: Pod[], claims: VolumeClaim[]): boolean {
  const exclusive = pods
    .flatMap((pod) => boundClaims(pod, claims))
    .filter(({ spec }) => !spec?.accessModes?.some((mode) => mode.endsWith('Many')));
  return new Set(exclusive).size < exclusive.length;
}
