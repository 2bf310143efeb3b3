import { KubernetesError, KubernetesUnreachable } from '../clients/kubernetes.js';
import type { ClusterBaseline } from '../cluster/baseline.js';
import { type CheckRound, newRound, sentencesOf } from '../cluster/check.js';
import { isBroken } from '../cluster/nodes.js';
import { podWarningEvents } from '../cluster/timeoutReasons.js';
import type { ClusterView } from '../cluster/view.js';
import { type HeldLease, requireLease } from '../lease/rolloutLease.js';
import { excusedNodes } from '../node/brokenNodes.js';
import { readNode } from '../node/cordon.js';
import { onError } from '../runtime/errors.js';
import type { Finding } from '../runtime/findings/finding.js';
import { type Refusal, refusalsAbout } from '../runtime/findings/refusal.js';
import { FIX, proxOps } from '../runtime/findings/remedy.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { named } from '../runtime/words.js';
import { expectWithin, type Step } from '../step/step.js';
import { ClusterComparison, type ExplainingChange } from './comparison.js';
import { checkContextOf } from './runner.js';
import { brokenEssentialPods } from './systemPods.js';

const refusal = refusalsAbout('health');

/** Milliseconds. */
const LOOK_EVERY = 5_000;

interface SteadyCluster {
  /** Of the last round. */
  view: ClusterView;
  /** What the lease must keep. Undefined: the one that it has stays. */
  baseline?: ClusterBaseline;
}

/**
 * Before a node leaves, waits until the cluster is no worse than before the run, and its pod network and control plane work.
 * @throws Refusal.
 */
export async function waitForSteadyCluster(step: Step, { wasInService, record }: HeldLease): Promise<SteadyCluster> {
  const { ctx, settings, session } = step;
  // A node that is out of service causes some of the differences itself.
  if (!wasInService || record.inProgress.length > 1) return { view: newRound(checkContextOf(step)).view };
  const context = { ...checkContextOf(step), excused: await excusedNodes(step) };
  let comparison = record.baseline && new ClusterComparison(record.baseline);
  let problems: Finding[] = [];
  const read = async (round: CheckRound): Promise<ClusterBaseline | undefined> => {
    comparison ??= await ClusterComparison.fromNow(round, ctx.runId);
    problems = await obstacles(step, round, comparison);
    return problems.length > 0 ? undefined : comparison.accepting(round);
  };
  return expectWithin<SteadyCluster>(step, {
    timeout: settings.healthTimeout,
    every: LOOK_EVERY,
    look: async () => {
      const round = newRound(context);
      const { view } = round;
      // The view keeps that error for the rules, which say more about it.
      const baseline = await read(round).catch(onError([KubernetesError, KubernetesUnreachable], () => null));
      if (baseline !== undefined) return { done: { view, ...(baseline && { baseline }) } };
      const pods = problems.flatMap(({ pod }) => pod ?? []);
      return { waiting: sentencesOf(problems).join(' '), explain: () => podWarningEvents(session.kubernetes, pods) };
    },
    failure: 'The rest of the cluster did not become healthy',
    setting: 'rollout.healthTimeout',
    remedy: () => ({
      fix: FIX,
      next: 'retry',
      accept: ['continue anyway', problems.flatMap(({ acceptedAs }) => acceptedAs ?? [])],
    }),
  });
}

/**
 * The change of a broken node, or of one with a broken pod, may be the repair. It has failed if a node that this run has changed
 * still has such a pod.
 * @throws Refusal for a reboot, which no wait undoes.
 */
async function obstacles({ node }: Step, round: CheckRound, comparison: ClusterComparison): Promise<Finding[]> {
  const { view, clock, settings } = round;
  const worse = await comparison.problems(round, view.etcd());
  if (isBroken(await view.node(node.name))) return [];
  const broken = brokenEssentialPods({ pods: await view.pods(), nodes: await view.nodes() }, clock.now(), settings);
  if (!broken.some((one) => one.node === node.name)) {
    const rebooted = await comparison.rebootedNodes(round);
    if (rebooted.length > 0) throw unplannedReboot(node.name, rebooted);
    return [...broken.map(({ problem }) => problem), ...worse];
  }
  const { changed } = comparison.baseline;
  return broken.filter((one) => one.node !== node.name && changed.includes(one.node)).map(({ problem }) => problem);
}

/** The next run has a new baseline, so it continues. */
function unplannedReboot(next: string, rebooted: string[]): Refusal {
  const [has, it] = rebooted.length === 1 ? ['has', 'it'] : ['have', 'them'];
  return refusal('health-check-fails', {
    ...aboutNode(next),
    message: `${named(rebooted)} ${has} rebooted since this run changed ${it}, although the run did not ask for that. The change may make nodes crash, so the run stops here.`,
    remedy: {
      fix: `find out why. This command shows whether the reboots continue: ${proxOps(`health ${rebooted[0]}`)}`,
      next: 'retry',
      which: 'continues with the remaining nodes, so run it only if the change is not the cause',
    },
  });
}

/** For the health gate of a node. Undefined if the node only returns as it was: nothing about the others may hold that up. */
export async function comparisonAfterChange(step: Step): Promise<ClusterComparison | undefined> {
  const { record, progress } = await requireLease(step);
  const boot = progress.served?.machine?.boot;
  // Only a node that was changed is watched.
  const isChanged = step.ctx.watch !== undefined || (await readNode(step))?.status?.nodeInfo?.bootID !== boot;
  return record.baseline && isChanged ? new ClusterComparison(record.baseline, changeOfStep(step)) : undefined;
}

/** The other nodes of a drained host may be control planes. */
export function changeOfStep({ node, ctx }: Step): ExplainingChange {
  return { node: node.name, disturbsApi: node.role === 'controlplane' || ctx.host !== undefined };
}
