import { baselineOf, type Baseline } from '../cluster/baseline.js';
import { cephCheck } from './ceph.js';
import type { Check, CheckContext } from '../cluster/check.js';
import { dnsCheck } from './dns.js';
import { fluxBeforeCheck } from './flux.js';
import { gpuCheck } from './gpu.js';
import { longhornCheck } from './longhorn.js';
import { podsBeforeCheck } from './pods.js';
import { runChecks, type CheckReport, type HealthReport } from './runner.js';
import { storageBeforeCheck } from './storage.js';
import type { Step } from '../step/step.js';
import { recordProgress, type HeldLease } from '../lease/rolloutLease.js';
import { type Mismatch, mismatchText } from '../runtime/errors.js';
import type { ClusterView } from '../cluster/view.js';

/**
 * Health checks that also run before a node is drained. Existing failures that are excusable are recorded in the lease,
 * so that the checks after the replacement ignore them. Any other failure stops the replacement.
 */
const BEFORE_CHECKS: readonly Check[] = [
  podsBeforeCheck,
  cephCheck,
  storageBeforeCheck,
  longhornCheck,
  fluxBeforeCheck(),
  dnsCheck,
  gpuCheck,
];

/** `remedy` is empty if the check has none. */
type Failure = Required<Mismatch> & { object: string; remedy: string };

/** Failures that stop a replacement before it begins. @param node the one that is replaced. */
export function blockingFailures({ checks }: HealthReport, node?: string): Failure[] {
  const isCured = ({ result }: CheckReport): boolean =>
    node !== undefined &&
    result.outcome === 'fail' &&
    result.problems?.every(({ curedBy }) => curedBy === node) === true;
  return checks.filter((check) => !isCured(check) && !isExcusable(check)).flatMap(failureOf);
}

/** Existing failures that are reported and then ignored. */
export function ignoredFailures({ checks }: HealthReport): Failure[] {
  return checks.filter(isExcusable).flatMap(failureOf);
}

function failureOf({ id, result }: CheckReport): Failure[] {
  if (result.outcome !== 'fail') return [];
  const { expected, found, problems } = result;
  const remedy = [...new Set(problems?.flatMap((problem) => problem.remedy ?? []))].join('\n');
  return [{ object: id, expected, found, message: mismatchText(result, 'check'), remedy }];
}

/** A check that did not finish reports no problems that could be excused. */
function isExcusable({ id, result }: CheckReport): boolean {
  if (result.outcome !== 'fail' || result.problems === undefined) return false;
  return BEFORE_CHECKS.some((check) => check.id === id && check.excusable === true);
}

/** Runs the checks before the drain. Sends only reads, and never throws. @param failedFlux see `waitForFlux`. */
export function healthBeforeDrain(
  ctx: CheckContext,
  view?: ClusterView,
  failedFlux?: ReadonlySet<string>,
): Promise<HealthReport> {
  const flux = fluxBeforeCheck(failedFlux);
  const checks = BEFORE_CHECKS.map((check) => (check.id === flux.id ? flux : check));
  return runChecks(ctx, checks, {}, view);
}

/** Records existing failures in the lease: the join may run in another process, days later. */
export async function keepBaseline(step: Step, lease: HeldLease, health: HealthReport): Promise<void> {
  // A node that is already out of service causes some of the failures itself.
  if (!lease.wasInService) return;
  const [other] = lease.record.inProgress.filter(({ node }) => node !== step.node.name);
  const before = other ? (other.before ?? {}) : baselineFrom(health);
  if (Object.keys(before).length === 0) return;
  await recordProgress(step, { before });
  const known = ignoredFailures(health).map(({ message }) => message);
  step.report(`The health checks will ignore what already fails before this change. ${known.join(' ')}`);
}

function baselineFrom({ checks }: HealthReport): Baseline {
  return baselineOf(
    BEFORE_CHECKS.flatMap((check) =>
      checks.filter(({ id }) => id === check.id).map(({ result }) => ({ check, result })),
    ),
  );
}
