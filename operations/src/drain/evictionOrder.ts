import type { Budget, VolumeClaim, Pod } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import type { Watcher } from '../runtime/time/waiting.js';
import { watching, type Step } from '../step/step.js';
import { workloadOf } from '../workloads/objects.js';
import { isAcceptedMissing, subjectOf } from '../workloads/accepted.js';
import { isOnItsWay, lastReplicasOn, type LastReplicas } from '../workloads/lastReplicas.js';
import { notReadyFor, STARTS_WITHIN, whyPodIsNotReady } from '../workloads/podState.js';
import { membersOf, boundClaims, podId } from '../workloads/replicas.js';
import { readNode } from '../node/cordon.js';
import { heldServers, needsAmong, type NeededServer } from './clientsFirst.js';
import { DatabaseOrder, readDatabases } from './databaseOrder.js';
import { MemberOrder } from './memberOrder.js';
import { requireLease } from '../lease/rolloutLease.js';
import type { NextAction } from '../runtime/findings/remedy.js';
import { ClusterView } from '../cluster/view.js';

/** Milliseconds for a controller to create the successor of a pod that is gone. It may have to be elected first. */
const SUCCESSOR_WITHIN = 30_000;

/** Decides for one drain which evictions must wait, and which pods are not evicted a second time. */
export class EvictionOrder {
  private readonly began: number;
  /** When the first pod of a workload was found gone without a successor. */
  private readonly goneSince = new Map<string, number>();

  private constructor(
    private readonly step: Step,
    private readonly initial: Pod[],
    private readonly claims: VolumeClaim[],
    private readonly guarded: Set<LastReplicas>,
    private members: MemberOrder[],
    private readonly needs: NeededServer[],
    private readonly databases: DatabaseOrder[],
  ) {
    this.began = step.ctx.clock.elapsed();
  }

  /** @param evict the pods to evict, read after the cordon. */
  static async of(step: Step, evict: Pod[]): Promise<EvictionOrder> {
    if (evict.length === 0) return new EvictionOrder(step, [], [], new Set(), [], [], []);
    const { kubernetes } = step.session;
    const view = ClusterView.of(step);
    const [pods, budgets = [], claims] = await Promise.all([
      view.pods(),
      kubernetes.list<Budget>('/apis/policy/v1/poddisruptionbudgets'),
      view.claims(),
    ]);
    const cluster = { pods, budgets, claims };
    const counts = ({ workload }: { workload: string }): boolean =>
      !isAcceptedMissing(subjectOf(workload), step.settings);
    const found = lastReplicasOn(step.node.name, cluster).filter(counts);
    const mayWait = found.length > 0 || membersOf(evict).size > 0;
    // If only one pod is Ready because an earlier drain of this node took the others, it is still needed.
    const before = mayWait ? (await requireLease(step)).progress.served?.workloads : undefined;
    const guarded = found.map((last) => ({ ...last, required: last.required || (before?.[last.workload] ?? 0) > 1 }));
    const members = MemberOrder.on(step.node.name, cluster, before ?? {}).filter(counts);
    const needs = await needsAmong(kubernetes, evict, claims);
    return new EvictionOrder(
      step,
      evict,
      claims,
      new Set(guarded),
      members,
      needs,
      DatabaseOrder.on(step, evict, pods),
    );
  }

  /** Successors become Ready on other nodes, which a watch of this node's pods does not show. */
  watchers(): Watcher[] {
    return this.namespaces().map((namespace) => watching(this.step, `/api/v1/namespaces/${namespace}/pods`));
  }

  /**
   * Successors that came back despite the cordon, through `nodeName` or a toleration. They stay, as with `kubectl drain`.
   * One with a volume does not: it would still write when its machine is switched off.
   */
  async returned(pods: Pod[]): Promise<Pod[]> {
    const ids = new Set(this.initial.map(podId));
    const workloads = new Set(this.initial.map(workloadOf));
    const found = pods.filter(
      (pod) => !ids.has(podId(pod)) && workloads.has(workloadOf(pod)) && boundClaims(pod, this.claims).length === 0,
    );
    return found.length > 0 && (await readNode(this.step))?.spec?.unschedulable === true ? found : [];
  }

  /** The ids of the pods that must stay for now, each with the reason. @param left the pods that have yet to leave. */
  async held(left: Pod[]): Promise<Map<string, string>> {
    const { kubernetes } = this.step.session;
    const lists = this.namespaces().map((namespace) => kubernetes.list<Pod>(`/api/v1/namespaces/${namespace}/pods`));
    const pods = (await Promise.all(lists)).flatMap((list) => list ?? []);
    const elapsed = this.step.ctx.clock.elapsed();
    const holds = new Map(this.members.map((one) => [one, one.held(pods, elapsed, this.successorWithin)]));
    // Its last pod on the node is evicted now.
    this.members = this.members.filter((one) => holds.get(one)?.length !== 0);
    const held = new Map(
      [...holds.values(), heldServers(this.needs, left), await this.heldInstances(left, pods)].flat(),
    );
    for (const last of this.guarded) {
      const { workload, ready } = last;
      const own = pods.filter((pod) => workloadOf(pod) === workload);
      const hasMoved = own.some((pod) => isServing(pod) && pod.spec?.nodeName !== this.step.node.name);
      const awaited = hasMoved ? undefined : this.awaited(last, own);
      if (awaited === undefined) {
        this.guarded.delete(last);
        if (!hasMoved) this.step.report(`${workload} has no Ready pod on another node: it is down until one starts`);
        continue;
      }
      for (const pod of ready.length > 1 ? ready.slice(1) : ready)
        held.set(podId(pod), `keeps ${workload} available until a pod is Ready on another node: ${awaited}`);
    }
    return held;
  }

  /** What to do if the drain has timed out while pods are held. */
  get wayOut(): NextAction | undefined {
    const subjects = [...this.guarded, ...this.members].map(({ workload }) => subjectOf(workload));
    if (subjects.length === 0) return this.databases.find(({ wayOut }) => wayOut)?.wayOut;
    return { fix: 'fix the pod that does not start', accept: ['accept the downtime', subjects] };
  }

  private async heldInstances(left: Pod[], pods: Pod[]): Promise<[id: string, reason: string][]> {
    if (this.databases.length === 0) return [];
    const objects = await readDatabases(this.step.session.kubernetes);
    return this.databases.flatMap((database) => database.held(left, pods, objects));
  }

  /** What may still give the workload a Ready pod on another node; undefined if nothing does. */
  private awaited({ workload, ready, others, required }: LastReplicas, pods: Pod[]): string | undefined {
    const { node, settings, ctx } = this.step;
    const elapsed = ctx.clock.elapsed();
    // The rest of the attempt is for the pods that were held.
    const patience = (settings.drainTimeout * 1000) / 2;
    const coming = pods.filter((pod) => isOnItsWay(pod, node.name));
    if (!required) {
      const starting = coming.find((pod) => notReadyFor(pod, ctx.clock.now()) < STARTS_WITHIN);
      return starting && elapsed - this.began < patience ? whyPodIsNotReady(starting) : undefined;
    }
    const known = [...ready, ...others].map(podId);
    const isNew = (pod: Pod): boolean => isLiving(pod) && !known.includes(podId(pod));
    const next = coming.find((pod) => isNew(pod) || ready.length === 1);
    if (next) return whyPodIsNotReady(next);
    const first = ready.length > 1 ? ready[0] : others.find(({ spec }) => spec?.nodeName === node.name);
    // A new pod that is not on its way has found no other node.
    if (!first || pods.some(isNew)) return undefined;
    if (pods.some((pod) => podId(pod) === podId(first))) return `${first.metadata.name} moves first`;
    const since = this.goneSince.get(workload) ?? elapsed;
    this.goneSince.set(workload, since);
    return elapsed - since < this.successorWithin ? 'no new pod was created yet' : undefined;
  }

  private get successorWithin(): number {
    return Math.min(SUCCESSOR_WITHIN, (this.step.settings.drainTimeout * 1000) / 2);
  }

  private namespaces(): string[] {
    return [...new Set([...this.guarded, ...this.members, ...this.databases].map(({ namespace }) => namespace))];
  }
}
