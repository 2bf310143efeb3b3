import { baselineOf, type Baseline } from '../../cluster/baseline.js';
import { type Check, type CheckContext, type CheckResult, newRound, verdict } from '../../cluster/check.js';
import { probeAfterChange, workingNamePaths } from '../../checks/outsideNames.js';
import { ownChecks } from '../../checks/own/ownChecks.js';
import { ownChecksAfter } from '../../checks/own/steps.js';
import { podsBeforeCheck, podsCheck } from '../../checks/pods.js';
import {
  CHECKS,
  healthText,
  passedText,
  summariseChecks,
  checkContextOf,
  type HealthReport,
  runChecks,
} from '../../checks/runner.js';
import { awaitLastingHealth } from '../../checks/watch.js';
import { afterChange } from '../../checks/workloads.js';
import type { NamePath } from '../../lease/leaseRecord.js';
import { fenced } from '../../lease/rolloutLease.js';
import { readNode } from '../../node/cordon.js';
import { readServed } from '../../node/servedRecords.js';
import type { Watch } from '../../runtime/contract/contract.js';
import type { Step } from '../../step/step.js';
import { ClusterComparison } from '../../checks/comparison.js';
import { changeOfStep } from '../../checks/steadyCluster.js';
import { howToAccept } from '../../runtime/findings/remedy.js';

/**
 * The health gate of a node that is not drained. Nothing that is wrong beforehand blocks such a change, because the change
 * may be the cure. Afterwards, what worked before must still work.
 */
export class ClusterChecks {
  private constructor(
    private readonly checks: Check[],
    private readonly baseline: Baseline,
    private readonly hasOwnChecks: boolean,
    private readonly pullsImage: boolean,
    private readonly namePaths: NamePath[],
  ) {}

  /** Call before the change, with the lease. @param pullsImage whether the network probe must get its image from the registry. */
  static async record(step: Step, pullsImage: boolean): Promise<ClusterChecks> {
    const { settings, deps } = step;
    const context = contextOf(step, pullsImage);
    const before = CHECKS.map((check) => (check === podsCheck ? podsBeforeCheck : check));
    const round = newRound(context);
    const [health, own, node, pods, comparison] = await Promise.all([
      confirmedChecks(context, before),
      confirmedChecks(context, ownChecks(settings, { env: deps.env, node: step.node.name })),
      readNode(step),
      round.view.pods(),
      ClusterComparison.fromNow(round, step.ctx.runId, changeOfStep(step)),
    ]);
    // A check that ends with an error could not show a new problem. One without an answer has shown nothing, so it must pass.
    const usable = CHECKS.flatMap((check, index) => {
      const result = health.checks[index]?.result;
      if (!result || (result.outcome === 'fail' && result.problems === undefined && !result.isLate)) return [];
      return [{ check: { ...check, excusable: true as const }, result }];
    });
    const known = health.checks.filter(({ result }) => result.outcome !== 'fail' || !result.isLate);
    if (!summariseChecks(known).ok)
      step.report(
        `The health checks will ignore what already fails before this change. ${healthText(summariseChecks(known))}`,
      );
    const served = node ? [await readServed(step, node, pods)] : [];
    const checks = usable.map(({ check }) => check);
    const namePaths = await workingNamePaths(step);
    return new ClusterChecks(
      afterChange(checks, served, comparison),
      baselineOf(usable),
      own.ok,
      pullsImage,
      namePaths,
    );
  }

  /** @throws Error with the checks that fail. */
  async awaitHealthy(step: Step, watch?: Watch): Promise<void> {
    const { checks, baseline } = this;
    const options = { checks, baseline, signal: step.ctx.signal, report: step.report, node: step.node.name, watch };
    const context = contextOf(step, this.pullsImage, this.namePaths);
    const health = await awaitLastingHealth(context, { ...options, write: (act) => fenced(step, act) });
    if (!health.ok) throw new Error(`The cluster is not healthy. ${healthText(health)}${wayPastNodesCheck(health)}`);
    step.report(passedText(health));
    if (this.hasOwnChecks) await ownChecksAfter(step);
  }
}

/** etcd may have kept electing before, and then the new settings may be the cure. No reading before the change shows that. */
function wayPastNodesCheck({ checks }: HealthReport): string {
  const { result } = checks.find(({ id }) => id === 'nodes') ?? {};
  const subjects =
    result?.outcome === 'fail' ? (result.problems ?? []).flatMap(({ acceptedAs }) => acceptedAs ?? []) : [];
  return subjects.length > 0 ? `\nIf the new settings are not the cause: ${howToAccept(subjects)}` : '';
}

function contextOf(step: Step, pullsImage: boolean, namePaths?: NamePath[]): CheckContext {
  return { ...checkContextOf(step), probe: probeAfterChange(step, namePaths, { pullsImage }) };
}

/**
 * Runs the checks before a change, whose failures are ignored after it. A failure counts only if a second run has it, too: one
 * read also fails if this machine sleeps or loses its network.
 */
export async function confirmedChecks(ctx: CheckContext, checks: readonly Check[]): Promise<HealthReport> {
  const first = await runChecks(ctx, checks);
  if (first.ok) return first;
  const failed = checks.filter((_, index) => first.checks[index]?.result.outcome === 'fail');
  ctx.probe?.forget();
  const second = await runChecks(ctx, failed);
  return summariseChecks(
    first.checks.map((report) => {
      const again = second.checks.find(({ id }) => id === report.id)?.result;
      return again ? { ...report, result: inBoth(report.result, again) } : report;
    }),
  );
}

function inBoth(first: CheckResult, second: CheckResult): CheckResult {
  if (first.outcome !== 'fail' || second.outcome !== 'fail') return second;
  if (!first.problems || !second.problems) return first.problems ? first : second;
  const before = first.problems.map(({ object }) => object);
  const lasting = second.problems.filter(({ object }) => before.includes(object));
  return verdict(lasting, second.expected, 'no lasting problem');
}
