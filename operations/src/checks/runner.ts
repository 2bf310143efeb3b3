import { LeaseLost, messageOf, mismatchText } from '../runtime/errors.js';
import { OVER, Progress, until, WaitTimeout, type RemainingWork, type PollResult } from '../runtime/time/waiting.js';
import { withoutKnown, type Baseline } from '../cluster/baseline.js';
import {
  symptomsText,
  type Check,
  type CheckContext,
  type CheckResult,
  fail,
  newRound,
  type CheckRound,
} from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { Step } from '../step/step.js';
import { dnsCheck } from './dns.js';
import { fluxCheck } from '../systems/flux/index.js';
import { gpuCheck } from './gpu.js';
import { networkCheck } from './network.js';
import { nodesCheck } from '../cluster/nodes.js';
import { podsCheck } from './pods.js';
import { Retries, type Writer } from './retries.js';
import { ofStorageSystems, storageCheck } from './storage.js';
import { counted, ended, named } from '../runtime/words.js';
import { explainProblems } from '../cluster/timeoutReasons.js';
import type { ClusterView } from '../cluster/view.js';

/** The health checks of a cluster, in the order in which they are shown. */
export const CHECKS: readonly Check[] = [
  nodesCheck,
  podsCheck,
  storageCheck,
  ...ofStorageSystems('always'),
  fluxCheck,
  dnsCheck,
  networkCheck,
  gpuCheck,
];

export interface CheckReport {
  id: string;
  describe: string;
  how: string;
  result: CheckResult;
}

export interface HealthReport {
  ok: boolean;
  passed: number;
  /** Checks that apply to this cluster. */
  total: number;
  /** `7/7 checks passed`, with the skipped or failed checks. */
  summary: string;
  /** How many checks have passed, as a sentence. */
  message?: string;
  /** Why pods were stuck when a wait timed out, as sentences. */
  reasons?: string[];
  checks: CheckReport[];
}

/** Longest gap between two rounds of checks, in milliseconds. */
const ROUND_EVERY = 5_000;
/** The same after a round that has passed. A watch, not this gap, shows whether the cluster stays healthy. */
const CONFIRMS_WITHIN = 1_000;
/**
 * Milliseconds without progress for recovering storage, instead of `healthTimeout`. Ceph itself waits 10 minutes before
 * it copies the data of a lost OSD.
 */
const STUCK_AFTER = 30 * 60_000;

export function checkContextOf({ session, settings, inputs, ctx }: Step): CheckContext {
  return { session, settings, access: inputs.access, clock: ctx.clock };
}

/**
 * Runs all checks once, each for at most `healthCheckTimeout`. An error in a check counts as its failure.
 * @param baseline problems that already existed, and that are ignored now.
 * @param view of a pass that the checks are part of. Default: they read afresh.
 * @throws LeaseLost only: another run holds the lease now, and decides.
 */
export async function runChecks(
  ctx: CheckContext,
  checks: readonly Check[] = CHECKS,
  baseline: Baseline = {},
  view?: ClusterView,
): Promise<HealthReport> {
  const round = newRound(ctx, view);
  const seconds = ctx.settings.healthCheckTimeout;
  const timer = new AbortController();
  const late = ctx.clock.delay(seconds * 1000, timer.signal).then(() => `no result within ${seconds} s`);
  // Stopping the timer rejects `late`. Without this handler, Node would report an unhandled rejection.
  late.catch(() => undefined);
  const run = async (check: Check): Promise<CheckReport> => {
    const { id, describe, how } = check;
    return { id, describe, how, result: withoutKnown(check, await runOne(check, round, late), baseline) };
  };
  try {
    return summariseChecks(await Promise.all(checks.map(run)));
  } finally {
    timer.abort(OVER);
  }
}

async function runOne(check: Check, ctx: CheckRound, late: Promise<string>): Promise<CheckResult> {
  const failed = (found: string): ReturnType<typeof fail> =>
    fail(check.describe, found, `The check '${check.id}' could not finish: ${ended(found)}`);
  try {
    const result = await Promise.race([check.run(ctx), late]);
    return typeof result === 'string' ? { ...failed(result), isLate: true } : result;
  } catch (error) {
    if (error instanceof LeaseLost) throw error;
    return failed(messageOf(error));
  }
}

export function summariseChecks(checks: CheckReport[]): HealthReport {
  const total = checks.filter(({ result }) => result.outcome !== 'skipped').length;
  const passed = checks.filter(({ result }) => result.outcome === 'pass').length;
  const wrong = checks.flatMap(({ id, result }) => (result.outcome === 'fail' ? [`${id}: ${result.found}`] : []));
  const left = checks.flatMap(({ id, result }) => (result.outcome === 'skipped' ? [`${id}: ${result.why}`] : []));
  const skipped = left.length > 0 ? ` (skipped ${left.join('; ')})` : '';
  const before = checks.flatMap(({ id, result }) =>
    result.outcome === 'pass' && result.before !== undefined ? [`${id}: ${result.before}`] : [],
  );
  const known = before.length > 0 ? ` (already failing before, ignored: ${before.join('; ')})` : '';
  const summary = `${passed}/${total} checks passed${wrong.length > 0 ? `; ${wrong.join('; ')}` : skipped}${known}`;
  const message = `${passed} of ${counted(total, 'check')} passed.`;
  return { ok: wrong.length === 0, passed, total, summary, message, checks };
}

/** A report without failures, as sentences: also what was not checked, and what was ignored. */
export function passedText({ checks, summary, message = summary }: HealthReport): string {
  const skipped = checks.flatMap(({ id, result }) => (result.outcome === 'skipped' ? [id] : []));
  const ignored = checks.flatMap(({ id, result }) =>
    result.outcome === 'pass' && result.before !== undefined
      ? [`The check '${id}' ignores what already failed before: ${ended(result.before)}`]
      : [],
  );
  const left = `${counted(skipped.length, 'check was', 'checks were')} skipped: ${named(skipped, Infinity)}.`;
  return [message, ...(skipped.length > 0 ? [left] : []), ...ignored].join(' ');
}

/** The result with every failure, as sentences. */
export function healthText({ checks, summary, message = summary, reasons = [] }: HealthReport): string {
  const failures = checks.flatMap(({ result }) => (result.outcome === 'fail' ? [mismatchText(result, 'check')] : []));
  return [message, ...new Set(failures), ...reasons].join(' ');
}

/** The problems that one node itself causes, as text; empty if the failures may have other causes. */
export function ownFaults({ checks }: HealthReport, node: string): string {
  const problems = checks.flatMap(({ result }) => (result.outcome === 'fail' ? (result.problems ?? []) : []));
  return symptomsText(problems.filter((problem) => problem.node === node));
}

interface HealthWait {
  signal: AbortSignal;
  report: (message: string) => void;
  checks?: readonly Check[];
  baseline?: Baseline | undefined;
  /** Measures progress that no check sees. */
  left?: () => Promise<RemainingWork>;
  /** Whether data is copied that all problems may be waiting for. They then get the time of recovering storage. */
  isRecovering?: () => boolean;
  /** Called in each round while storage recovers. It may throw. */
  onRecovering?: (waiting: string) => void;
  /** Allows requests to Flux to try again. */
  write?: Writer;
}

/**
 * Runs the checks until they all pass `healthPasses` times in a row; any failure restarts the count. The time is
 * divided into `healthTries` tries, and each failed try is reported. After a try with progress, they start again.
 * @returns the last round: ok, or the failures when the time was up.
 */
export async function awaitHealthy(ctx: CheckContext, options: HealthWait): Promise<HealthReport> {
  const { healthTries, healthTimeout } = ctx.settings;
  const timeout = (healthTimeout * 1000) / healthTries;
  const round = new Rounds(ctx, options);
  for (let attempt = 1; ; attempt++) {
    const before = round.progress.since;
    try {
      const { signal } = options;
      return await until({ clock: ctx.clock, signal, timeout, every: ROUND_EVERY, look: () => round.look() });
    } catch (error) {
      if (!(error instanceof WaitTimeout)) throw error;
      const hasAdvanced = round.progress.since > before;
      if (round.recovers()) {
        options.report(`waiting for storage to recover: ${error.waiting}`);
        attempt--;
      } else if (round.awaitsTry()) {
        options.report(`waiting for the next try of Flux: ${error.waiting}`);
        attempt--;
      } else if (hasAdvanced) options.report(`waiting while the cluster makes progress: ${error.waiting}`);
      else options.report(`try ${attempt} of ${healthTries}: ${error.waiting}`);
      if (hasAdvanced) attempt = 0;
      if (attempt === healthTries) return round.failure();
    }
  }
}

class Rounds {
  /** Those of the last round. A check that has failed itself counts as one. */
  private problems: Partial<Finding>[] = [];
  /** The last round that has failed; without one, the last round. */
  private shown = summariseChecks([]);
  private passes = 0;
  private readonly retries: Retries;
  readonly progress: Progress;

  constructor(
    private readonly ctx: CheckContext,
    private readonly options: HealthWait,
  ) {
    this.progress = new Progress(ctx.clock, STUCK_AFTER);
    this.retries = new Retries(ctx.clock, options.write);
  }

  awaitsTry(): boolean {
    return this.retries.awaitsTry(this.problems) && this.ctx.clock.elapsed() - this.progress.since < STUCK_AFTER;
  }

  /** Whether the only problem is recovering storage that is not stuck. */
  recovers(): boolean {
    const { problems } = this;
    const isStuck = this.ctx.clock.elapsed() - this.progress.since >= STUCK_AFTER;
    const waits = this.options.isRecovering?.() === true || problems.every(({ recovering }) => recovering);
    return problems.length > 0 && waits && !isStuck;
  }

  private async measure(summary: string): Promise<void> {
    const { problems } = this;
    await this.retries.note(problems);
    const left = Object.fromEntries(problems.flatMap((problem) => Object.entries(problem.left ?? {})));
    this.progress.note({ ...left, ...(await this.options.left?.()), problems: problems.length });
    if (problems.some((problem) => Object.keys(problem.left ?? {}).length > 0)) this.options.onRecovering?.(summary);
  }

  /** The result when the time is up. A last round that passed is not enough: what crashes is Ready between crashes. */
  failure(): HealthReport {
    const report = this.shown;
    if (this.passes === 0) return report;
    const count = `passed only ${this.passes} of ${this.ctx.settings.healthPasses} times in a row (rollout.healthPasses)`;
    const summary = `${report.summary}; at the end, the checks had ${count}`;
    return { ...report, ok: false, summary, message: `${report.message} At the end, the checks had ${count}.` };
  }

  private async explain(report: HealthReport): Promise<string[]> {
    const reasons = await explainProblems(this.ctx.session.kubernetes, this.problems);
    if (reasons.length > 0) this.shown = { ...report, reasons };
    return reasons;
  }

  async look(): Promise<PollResult<HealthReport>> {
    const report = await runChecks(this.ctx, this.options.checks, this.options.baseline);
    if (!report.ok || this.shown.ok) this.shown = report;
    this.problems = report.checks.flatMap(({ result }) => (result.outcome === 'fail' ? (result.problems ?? {}) : []));
    await this.measure(healthText(report));
    // The cluster got worse since the last round, so the network must be tested again, too.
    if (!report.ok && this.passes > 0) this.ctx.probe?.forget();
    this.passes = report.ok ? this.passes + 1 : 0;
    const { healthPasses } = this.ctx.settings;
    if (this.passes >= healthPasses) return { done: report };
    if (!report.ok) return { waiting: healthText(report), explain: () => this.explain(report) };
    return {
      waiting: `All checks have passed ${this.passes} of ${healthPasses} times in a row.`,
      endsIn: CONFIRMS_WITHIN,
    };
  }
}
