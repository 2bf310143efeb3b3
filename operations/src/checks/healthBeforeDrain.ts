import { KubernetesError } from '../clients/kubernetes.js';
import { baselineOf, type Baseline } from '../cluster/baseline.js';
import { isBroken } from '../cluster/nodes.js';
import { ClusterView } from '../cluster/view.js';
import { readNode } from '../node/cordon.js';
import { isAcceptedMissing } from '../workloads/accepted.js';
import {
  type Check,
  type CheckContext,
  type CheckResult,
  symptomsText,
  sentencesOf,
  verdict,
} from '../cluster/check.js';
import { dnsCheck } from './dns.js';
import { fluxBeforeCheck, fluxProblems, type FluxFinding } from '../systems/flux/index.js';
import { gpuCheck } from './gpu.js';
import { podsBeforeCheck } from './pods.js';
import { runChecks, type CheckReport, type HealthReport } from './runner.js';
import { ofStorageSystems, storageBeforeCheck } from './storage.js';
import { type Step, waitFor } from '../step/step.js';
import { recordProgress, type HeldLease } from '../lease/rolloutLease.js';
import { mismatchText, onError } from '../runtime/errors.js';
import { type Finding, findingsAbout } from '../runtime/findings/finding.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { person } from '../runtime/findings/ways.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

const refusal = refusalsAbout('health');

const { blocker, warning } = findingsAbout('health');

/**
 * Health checks that also run before a node is drained. Existing failures that are excusable are recorded in the lease,
 * so that the checks after the replacement ignore them. Any other failure stops the replacement.
 */
const BEFORE_CHECKS: readonly Check[] = [
  podsBeforeCheck,
  ...ofStorageSystems('onlyBeforeDrain'),
  storageBeforeCheck,
  ...ofStorageSystems('always'),
  fluxBeforeCheck(),
  dnsCheck,
  gpuCheck,
];

/** The checks that fail before a drain. Those that are excusable are warnings. @param first the node that leaves first. */
export function healthFindings({ checks }: HealthReport, first?: string): Finding[] {
  return checks.flatMap((check): Finding | [] => {
    const { id: object } = check;
    const result = withoutEssential(check.result);
    if (result.outcome !== 'fail') return [];
    const [{ expected, found, problems }, why] = [result, mismatchText(result, 'check')];
    if (isExcusable(check)) {
      const message = `The health check '${object}' already fails, so the rollout will ignore this problem. ${why}`;
      const next = person('Fix it first if the health checks should cover it.');
      return warning('health-check-ignored', { object, expected, found, message, next });
    }
    if (first !== undefined && problems?.every(({ brokenNode }) => brokenNode === first)) return [];
    const message = `No node is drained while the health check '${object}' fails. ${why}`;
    const advice = [...new Set(problems?.flatMap(({ next }) => next?.text ?? []))].join('\n');
    const next = person(advice || `Fix it first. Details: ${proxOps('health')}`);
    return blocker('health-check-fails', { object, expected, found, message, next });
  });
}

/** These are not ignored, and have a rule in the preflight. */
function withoutEssential(result: CheckResult): CheckResult {
  if (result.outcome !== 'fail' || !result.problems?.some(({ essential }) => essential)) return result;
  return verdict(
    result.problems.filter(({ essential }) => !essential),
    result.expected,
    '',
  );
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
  const known = health.checks
    .filter(isExcusable)
    .flatMap(({ result }) => (result.outcome === 'fail' ? mismatchText(result, 'check') : []));
  step.report(`The health checks will ignore what already fails before this change. ${known.join(' ')}`);
}

function baselineFrom({ checks }: HealthReport): Baseline {
  return baselineOf(
    BEFORE_CHECKS.flatMap((check) =>
      checks.filter(({ id }) => id === check.id).map(({ result }) => ({ check, result })),
    ),
  );
}

/** Milliseconds. */
const LOOK_EVERY = 5_000;

/**
 * Waits until Flux has finished what it is doing. A drain may interrupt that work, and only its result shows whether an
 * object fails without our help.
 * @returns the keys of the objects that have failed. Flux retries these, so they may be at work again at any moment.
 * @throws Refusal if one stays at work.
 */
export async function waitForFlux(step: Step, { wasInService, record }: HeldLease): Promise<ReadonlySet<string>> {
  const { settings, ctx } = step;
  let failed = new Set<string>();
  let working: FluxFinding[] = [];
  // Flux may wait for pods of a node that is out of service or broken.
  if (!wasInService || record.inProgress.length > 1) return failed;
  const leaveToHealthCheck = onError([KubernetesError], () => ({ problems: [] }));
  await waitFor<void>(step, {
    timeout: settings.healthTimeout,
    every: LOOK_EVERY,
    look: async () => {
      const { problems } = await fluxProblems(ClusterView.of(step), ctx.clock.now()).catch(leaveToHealthCheck);
      failed = new Set(
        problems.filter(({ object, atWork }) => !atWork || failed.has(object)).map(({ object }) => object),
      );
      working = problems.filter(
        ({ object, acceptedAs }) => !failed.has(object) && !isAcceptedMissing(acceptedAs, settings),
      );
      if (working.length === 0 || isBroken(await readNode(step))) return { done: undefined };
      return { waiting: `Flux to finish its work: ${symptomsText(working)}`, left: { objects: working.length } };
    },
    onTimeout: () => {
      const subjects = working.map(({ acceptedAs }) => acceptedAs);
      throw refusal('health-check-fails', {
        object: 'flux',
        message: `Flux has not finished its work within ${settings.healthTimeout} s (rollout.healthTimeout), and a drain could interrupt it. ${sentencesOf(working).join(' ')}`,
        expected: `Flux to finish its work within ${settings.healthTimeout} s (rollout.healthTimeout), because a drain could interrupt it`,
        found: symptomsText(working),
        remedy: { fix: 'wait until Flux has finished', next: 'retry', accept: ['continue without waiting', subjects] },
      });
    },
  });
  return failed;
}
