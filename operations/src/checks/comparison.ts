import { union } from 'es-toolkit/array/union';
import { namespacedName, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import type { ClusterBaseline, Counter, GateReading } from '../cluster/baseline.js';
import { type CheckContext, type CheckRound, isChecked, symptom } from '../cluster/check.js';
import { type EtcdView, termOf } from '../cluster/etcdView.js';
import { conditionsOf, taintsOf } from '../cluster/nodeMarks.js';
import { referenceTo } from '../cluster/timeoutReasons.js';
import type { Finding } from '../runtime/findings/finding.js';
import { counted } from '../runtime/words.js';
import { isAcceptedMissing, nodeSubject, subjectOn } from '../workloads/accepted.js';
import { containersOf, hasCrashedLately } from '../workloads/podState.js';
import { isEssential, subjectOfSystemPod } from '../node/essentialPods.js';
import { earlySigns, keyOf } from './pods.js';
import { isSystemPod } from './systemPods.js';

/*
 * Some troubles show in no single reading. A taint may be old, and each of etcd's leaders is healthy. So the health gate compares
 * the whole cluster with the baseline of the run.
 *
 * One election or restart says little: slow machines have them. So it fails nothing. The gate only waits until the counter has
 * stayed the same for a while, which one that keeps rising never does.
 */

/** Milliseconds that a counter must stay the same: after its first rise in a run, and after any further one. */
const STEADY_FOR = [60_000, 120_000] as const;
/** The key of etcd's term among the counters, and its name in `rollout.acceptMissing`. */
const ELECTIONS = 'etcd:elections';

/** The change that has just been made. It explains why some counters have risen since the baseline. */
export interface ExplainingChange {
  node: string;
  /** A control plane was away. Then the leader moves, and whatever holds a lease in Kubernetes may restart. */
  disturbsApi: boolean;
}

interface Reading {
  key: string;
  value: number;
  /** Rises in a run that need no wait. */
  tolerated: number;
  node?: string | undefined;
  describe: (rises: number) => Finding;
}

const MARKS = {
  taints: { read: taintsOf, text: (id: string) => `the new taint ${id}, which keeps pods away` },
  conditions: { read: conditionsOf, text: (id: string) => `the new condition ${id}` },
};
const KINDS = ['taints', 'conditions'] as const;

/** Compares the cluster with a baseline, round after round. */
export class ClusterComparison {
  private readonly counters: Record<string, Counter>;
  private readonly seen = new Set<string>();
  private readonly risenAt = new Map<string, number>();
  private boot: string | undefined;

  constructor(
    private readonly before: ClusterBaseline,
    private readonly change?: ExplainingChange,
  ) {
    this.counters = { ...before.counters };
  }

  /** A comparison with the cluster as it is now. */
  static async fromNow(round: CheckRound, run: string, change?: ExplainingChange): Promise<ClusterComparison> {
    const first = new ClusterComparison({ run, taints: {}, conditions: {}, restarting: [], changed: [] });
    await first.problems(round, round.view.etcd());
    return new ClusterComparison(await first.accepting(round), change);
  }

  /** The baseline, with the counters of the last round. */
  get baseline(): ClusterBaseline {
    return { ...this.before, counters: { ...this.counters } };
  }

  /** What the last round has read: the counters, and the boot id of the changed node. */
  get lastReading(): GateReading {
    return { counters: this.baseline.counters, boot: this.boot };
  }

  /** The nodes that this run has finished, and that have booted again since. */
  async rebootedNodes(round: CheckRound): Promise<string[]> {
    const { boots = {} } = this.before;
    return (await round.view.nodes())
      .filter(({ metadata: { name }, status }) => {
        const boot = status?.nodeInfo?.bootID;
        return Boolean(boot) && (boots[name] ?? boot) !== boot;
      })
      .map(({ metadata }) => metadata.name)
      .filter((name) => isChecked(round, name) && !isAcceptedMissing(nodeSubject(name), round.settings));
  }

  /** The baseline, with all that is wrong in this round, so that the next node is not blamed for it. */
  async accepting({ view, clock }: CheckRound): Promise<ClusterBaseline> {
    const [nodes, pods, now] = [await view.nodes(), await view.pods(), clock.now()];
    const marks = (kind: (typeof KINDS)[number]): Record<string, string[]> =>
      Object.fromEntries(
        nodes.map((node) => {
          const { name } = node.metadata;
          return [name, union(this.before[kind][name] ?? [], MARKS[kind].read(node))];
        }),
      );
    const isRestarting = (pod: Pod): boolean =>
      earlySigns(pod, now).length > 0 || (!isEssential(pod) && hasCrashedLately(pod, now));
    const restarting = pods.filter((pod) => isSystemPod(pod) && isRestarting(pod)).map(counterOf);
    return {
      ...this.baseline,
      taints: marks('taints'),
      conditions: marks('conditions'),
      restarting: union(this.before.restarting, restarting),
    };
  }

  /** What is worse than in the baseline. @param etcd other checks report it if that does not answer. */
  async problems(round: CheckRound, etcd: Promise<EtcdView>): Promise<Finding[]> {
    const { view, settings } = round;
    const [nodes, pods, term] = await Promise.all([view.nodes(), view.pods(), etcd.then(termOf, () => undefined)]);
    this.boot = nodes.find(({ metadata }) => metadata.name === this.change?.node)?.status?.nodeInfo?.bootID;
    const watched = pods.filter(
      (pod) => isLiving(pod) && isSystemPod(pod) && !this.before.restarting.includes(counterOf(pod)),
    );
    const readings = [...(term === undefined ? [] : [elections(term)]), ...restarts(watched)];
    return [
      ...this.newMarks(nodes.filter(({ metadata }) => isChecked(round, metadata.name))),
      ...readings.flatMap((reading) => this.unsteady(round, reading)),
    ].filter(({ acceptedAs }) => !isAcceptedMissing(acceptedAs, settings));
  }

  /** A node that has joined since the baseline has nothing to be compared with. */
  private newMarks(nodes: Node[]): Finding[] {
    const found = KINDS.flatMap((kind) =>
      nodes.flatMap((node) => {
        const { name } = node.metadata;
        const known = this.before[kind][name];
        const ids = MARKS[kind].read(node).filter((id) => known?.includes(id) === false);
        return ids.map((id) => ({ name, id, text: `${name} has ${MARKS[kind].text(id)}` }));
      }),
    );
    return found.map(({ name, id, text }) => {
      // What other nodes have got, too, says nothing against the changed one.
      const isOwn = name === this.change?.node && !found.some((other) => other.id === id && other.name !== name);
      return symptom(text, { acceptedAs: subjectOn(name, id.replace(/[:=]\w+$/, '')), ...(isOwn && { node: name }) });
    });
  }

  private unsteady(ctx: CheckContext, { key, value, tolerated, node, describe }: Reading): Finding[] {
    const [last, earlier] = this.counters[key] ?? [key === ELECTIONS ? value : 0, 0];
    const { change } = this;
    const isExplained = change?.disturbsApi === true || (node !== undefined && node === change?.node);
    const isIgnored = !isChecked(ctx, node) || (!this.seen.has(key) && (isExplained || !this.before.counters));
    const rises = isIgnored ? earlier : earlier + Math.max(0, value - last);
    this.seen.add(key);
    if (value > 0 || key in this.counters) this.counters[key] = [value, rises];
    if (rises > Math.max(earlier, tolerated)) this.risenAt.set(key, ctx.clock.elapsed());
    // Several such times must fit into the wait for the checks.
    const steady = Math.min(STEADY_FOR[rises - tolerated > 1 ? 1 : 0], (ctx.settings.healthTimeout * 1000) / 3);
    if (ctx.clock.elapsed() - (this.risenAt.get(key) ?? -Infinity) >= steady) return [];
    const problem = describe(rises);
    const message = `${problem.found} during this run, most recently within the last ${Math.round(steady / 1000)} s.`;
    return [{ ...problem, object: key, message }];
  }
}

function elections(term: number): Reading {
  const describe = (rises: number): Finding =>
    symptom(`etcd has held ${counted(rises, 'unplanned election')}`, { acceptedAs: ELECTIONS });
  return { key: ELECTIONS, value: term, tolerated: 0, describe };
}

/** Of the pods of one workload, the one with the most restarts counts. */
function restarts(pods: Pod[]): Reading[] {
  const countOf = (pod: Pod): number => Math.max(0, ...containersOf(pod).map(({ restartCount = 0 }) => restartCount));
  return [...Map.groupBy(pods, counterOf)].map(([key, same]) => {
    const pod = same.reduce((most, other) => (countOf(other) > countOf(most) ? other : most));
    const details = { acceptedAs: subjectOfSystemPod(pod), pod: referenceTo(pod) };
    const describe = (rises: number): Finding =>
      symptom(`${namespacedName(pod)} has restarted ${counted(rises, 'time')}`, details);
    return { key, value: countOf(pod), tolerated: 1, node: pod.spec?.nodeName, describe };
  });
}

/** It stays the same when the pod is recreated. The static pods of a node have one owner, and keep their names. */
function counterOf(pod: Pod): string {
  return pod.metadata.ownerReferences?.[0]?.kind === 'Node' ? namespacedName(pod) : keyOf(pod);
}
