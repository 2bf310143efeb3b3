import { holds, type CsiNode, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { symptomsText } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { cordonedByUs } from '../cluster/nodes.js';
import { usableAttachments } from './attachedLinks.js';
import { describeUsable } from './usable.js';
import { expectWithin, type Step } from '../step/step.js';
import { awaitedBefore, continues, type EarlierNode, recordsThatFit } from '../workloads/earlierNodes.js';
import { missingOf, readServing } from '../workloads/missing.js';
import { claimableOn, readSlices } from '../workloads/resourceSlices.js';
import { servesNothing, servedBy, withoutAccepted, type ServedByNode } from '../workloads/served.js';
import { recordEarlier, recordProgress, releaseLease, requireLease, type HeldLease } from '../lease/rolloutLease.js';
import { explainProblems } from '../cluster/timeoutReasons.js';
import { ClusterView } from '../cluster/view.js';
import type { ClusterBaseline, GateReading } from '../cluster/baseline.js';

/** Milliseconds. */
const LOOK_EVERY = 5_000;
const REMOVAL_COUNTS_FOR = 60 * 60_000;

/**
 * Waits until what earlier nodes of this rollout served is back, then records what this node serves. The first record
 * of a node stays: a resumed run or a rollback would record the damage.
 * @param baseline is recorded with it.
 * @returns false if it had to wait. Then nothing is recorded, and the caller's other checks are out of date.
 */
export async function recordServed(
  step: Step,
  { record, progress }: HeldLease,
  nodes: Node[],
  baseline?: ClusterBaseline,
): Promise<boolean> {
  const node = nodes.find(({ metadata }) => metadata.name === step.node.name);
  if (!node || progress.served || cordonedByUs(node)) return true;
  // Only the first member of a batch waits: after its drain, pods are on their way.
  if (record.inProgress.length === 1 && (await waitedForEarlier(step, node))) return false;
  const pods = await ClusterView.of(step).pods();
  await recordProgress(step, { served: await readServed(step, node, pods) }, baseline && { baseline });
  return true;
}

/** Everything that the node serves now. */
export async function readServed(step: Step, node: Node, pods: Pod[]): Promise<ServedByNode> {
  const { session, ctx } = step;
  const { kubernetes } = session;
  const isReady = holds(node, 'Ready');
  const [csiNodes = [], slices, attachments] = await Promise.all([
    kubernetes.list<CsiNode>('/apis/storage.k8s.io/v1/csinodes'),
    isReady ? readSlices(kubernetes) : [],
    isReady ? usableAttachments(step, node) : [],
  ]);
  const claimable = claimableOn(node.metadata.name, slices);
  return {
    ...servedBy(node, { pods, csiNodes }, ctx.clock.now()),
    ...(Object.keys(claimable).length > 0 && { claimable }),
    ...(attachments.length > 0 && { attachments }),
    machine: await describeUsable(kubernetes, node, pods),
  };
}

/** @throws Refusal if something stays missing. */
async function waitedForEarlier(step: Step, node: Node): Promise<boolean> {
  const { settings } = step;
  let missing = await reviewEarlier(step, node);
  if (missing.length === 0) return false;
  return expectWithin(step, {
    timeout: settings.healthTimeout,
    every: LOOK_EVERY,
    look: async () => {
      missing = await reviewEarlier(step, node);
      if (missing.length === 0) return { done: true };
      const explain = (): Promise<string[]> => explainProblems(step.session.kubernetes, missing);
      return { waiting: symptomsText(missing), left: { missing: missing.length }, explain };
    },
    failure: 'What earlier nodes of this rollout served was not back',
    setting: 'rollout.healthTimeout',
    remedy: () => ({
      fix: 'fix it',
      accept: ['continue without what is missing', missing.flatMap(({ acceptedAs }) => acceptedAs ?? [])],
    }),
  });
}

/** Notes in the lease which records are due, and forgets those of finished rollouts. @returns what the node waits for. */
async function reviewEarlier(step: Step, node: Node): Promise<Finding[]> {
  const { earlier = [] } = (await requireLease(step)).record;
  if (earlier.length === 0) return [];
  const records = earlier.map((one) => withoutAccepted(one, step.settings));
  const cluster = await readServing(ClusterView.of(step), records);
  const moment = { run: step.ctx.runId, now: step.ctx.clock.now() };
  const { nodes } = cluster;
  const kept = records.flatMap((one): EarlierNode[] => {
    if (continues(one, node, nodes, moment))
      return [{ ...one, run: moment.run, due: missingOf([one], cluster, moment.now).length > 0 }];
    return nodes.some((other) => continues(one, other, nodes, moment)) ? [one] : [];
  });
  if (JSON.stringify(kept) !== JSON.stringify(earlier)) await recordEarlier(step, kept);
  return awaitedBefore(node, records, cluster, moment);
}

/**
 * What must be back before the lease is released for the node. Pods may wait for another member of its batch, so the last
 * member checks the workloads of all.
 */
export async function expectedBack(step: Step): Promise<ServedByNode[]> {
  const { record, progress } = await requireLease(step);
  const own = progress.served ? [progress.served] : [];
  if (record.inProgress.length > 1) return own.map((served) => ({ ...served, workloads: {} }));
  return [...own, ...(record.earlier ?? []).filter(({ node, due }) => due && record.batch?.includes(node))];
}

/**
 * Releases the lease, and keeps the node's record for the next nodes.
 * @param reading the last one of its health gate. Without counters, the next reading counts, because this change may have raised them.
 */
export async function releaseWithRecord(
  step: Step,
  how: 'healthy' | 'removed',
  reading: GateReading = {},
): Promise<void> {
  const { runId: run, clock, whenPassed } = step.ctx;
  await whenPassed?.(() => requireLease(step));
  await releaseLease(step, ({ earlier = [], inProgress, batch = [], baseline }, { served, node }) => {
    const due = inProgress.length > 1;
    const removed = how === 'removed' && { dueUntil: clock.now() + REMOVAL_COUNTS_FOR };
    const others = earlier.map((one) => (one.due && batch.includes(one.node) ? { ...one, run, due } : one));
    const own = served && { ...served, run, due, ...removed };
    delete own?.machine;
    const records = [...others, ...(own ? [own] : [])]
      .map((one) => withoutAccepted(one, step.settings))
      .filter((one) => !servesNothing(one));
    const { counters, boot } = reading;
    const boots = { ...baseline?.boots, ...(boot && { [node]: boot }) };
    return {
      earlier: recordsThatFit(records),
      ...(baseline && { baseline: { ...baseline, run, counters, boots, changed: [...baseline.changed, node] } }),
    };
  });
}
