import { type Check, type CheckContext, type CheckResult, verdict } from '../cluster/check.js';
import { type HealthReport, runChecks, summariseChecks } from './runner.js';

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
