import type { Pod } from '../clients/kubernetesObjects.js';
import { hasEnded, isServing, isTerminating } from '../clients/podLife.js';
import { namespaceOf } from '../scheduler/scene.js';
import { workloadOf } from '../workloads/objects.js';
import { isOnItsWay, mayBePaced, type PacingObjects } from '../workloads/lastReplicas.js';
import { whyPodIsNotReady } from '../workloads/podState.js';
import { FEWEST_MEMBERS, membersOf, podId } from '../workloads/replicas.js';

/** Evicts the members of a StatefulSet without a budget one by one, each after the last one is Ready on another node. */
export class MemberOrder {
  /** When a member was first found gone without a successor. */
  private goneSince: number | undefined;

  private constructor(
    readonly workload: string,
    readonly namespace: string,
    private readonly node: string,
    /** The ids of its Ready pods on the node. */
    private readonly leaving: string[],
    /** Its Ready pods before this rollout took any. */
    private readonly expected: number,
    /** The names of the pods that were not Ready then. They and their successors are not waited for. */
    private readonly broken: string[],
  ) {}

  /**
   * @param served Ready pods of each workload when the node began to leave. If fewer are Ready now, an earlier attempt
   * or the drain of another node of the host has taken them.
   */
  static on(node: string, cluster: PacingObjects, served: Record<string, number>): MemberOrder[] {
    return [...membersOf(cluster.pods)].flatMap(([workload, members]) => {
      const ready = members.filter(isServing);
      const here = ready.filter(({ spec }) => spec?.nodeName === node);
      const expected = Math.max(ready.length, served[workload] ?? 0);
      const isComplete = ready.length === expected;
      const [first] = here;
      if (!first || expected < FEWEST_MEMBERS || (isComplete && here.length === 1)) return [];
      if (!mayBePaced(here, members, cluster)) return [];
      const broken = isComplete ? cluster.pods.filter((pod) => workloadOf(pod) === workload && !isServing(pod)) : [];
      const names = broken.map(({ metadata }) => metadata.name);
      return new MemberOrder(workload, namespaceOf(first), node, here.map(podId), expected, names);
    });
  }

  /**
   * The ids of the pods that must stay for now, each with the reason.
   * @param elapsed the time. @param patience how long the creation of a successor may take. Both in milliseconds.
   */
  held(pods: Pod[], elapsed: number, patience: number): [id: string, reason: string][] {
    const own = pods.filter(
      (pod) => workloadOf(pod) === this.workload && !hasEnded(pod) && !this.broken.includes(pod.metadata.name),
    );
    this.goneSince = own.length < this.expected ? (this.goneSince ?? elapsed) : undefined;
    const isCreated = elapsed - (this.goneSince ?? -Infinity) >= patience;
    const awaited = this.awaited(own) ?? (isCreated ? undefined : 'no new pod was created yet');
    const here = own.filter((pod) => isServing(pod) && this.leaving.includes(podId(pod)));
    const why = awaited ?? `${here[0]?.metadata.name} moves first`;
    return here
      .slice(awaited === undefined ? 1 : 0)
      .map((pod) => [podId(pod), `keeps the majority of ${this.workload}: ${why}`]);
  }

  /** A successor that has found no node is not waited for: it starts when this node is back. */
  private awaited(own: Pod[]): string | undefined {
    if (own.filter(isServing).length >= this.expected) return undefined;
    const stopping = own.find(isTerminating);
    if (stopping) return `${stopping.metadata.name} moves first`;
    const starting = own.find((pod) => !isServing(pod) && isOnItsWay(pod, this.node));
    return starting && whyPodIsNotReady(starting);
  }
}
