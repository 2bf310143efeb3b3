import { pick } from 'es-toolkit/object/pick';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { CheckReport, HealthReport } from '@prox-ops/operations/checks/runner';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { NodeInProgress, RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { Comparison } from '../plan/drift/compare';
import { differenceText } from '../plan/drift/differenceText';
import type { HealthCheck, OutageCause, Status } from '../run/results';

/* What --json prints of internal objects. A field that is named here is a promise to scripts; any other field stays private. */

const OF_NODE_IN_PROGRESS = [
  ...(['node', 'step', 'vm', 'wantsNewVm', 'fault', 'undo', 'before', 'served', 'namePaths', 'memberships'] as const),
  ...(['savedBoot', 'installBoot', 'dataDisk', 'keeps', 'held', 'evacuated'] as const),
  ...(['pools', 'places', 'longhornDisks'] as const),
];

type ProblemJson = NonNullable<Extract<HealthCheck['result'], { outcome: 'fail' }>['problems']>[number];
type NodeInProgressJson = Pick<NodeInProgress, (typeof OF_NODE_IN_PROGRESS)[number]>;

type CheckOutcome = CheckReport['result'];
type FailedCheck = Extract<CheckOutcome, { outcome: 'fail' }>;
type CheckJson = Omit<CheckReport, 'result'> & {
  result: Exclude<CheckOutcome, FailedCheck> | (Omit<FailedCheck, 'problems'> & { problems?: ProblemJson[] });
};
export type ChecksJson<T> = Omit<T, 'checks' | 'causes'> & { checks: CheckJson[]; causes?: OutageCause[] };

export type LeaseJson = Omit<RolloutLease, 'inProgress'> & {
  inProgress: NodeInProgressJson[];
};

export function causeJson({ code, object, message, next, cause }: Diagnosed): OutageCause {
  return {
    ...pick(cause, ['kind', 'layer', 'node', 'isDown', 'stopsApi', 'because']),
    code,
    object,
    message,
    way: next,
  };
}

/** A script begins with the first one, so the manual changes come first, in their order. */
export function differencesJson({
  edits,
  manualChanges,
}: Pick<Comparison, 'edits' | 'manualChanges'>): Status['differences'] {
  const measured = (difference: NodeDifference): Status['differences'][number] => ({
    ...pick(difference, ['node', 'of', 'setting', 'found', 'wanted']),
    text: differenceText(difference),
  });
  const manual = manualChanges.map(({ difference, message, ways, action, cause }) => ({
    ...measured(difference),
    ...(difference.of === 'power' && { text: cause?.because ?? message }),
    ...{ message, ways, action, cause: cause && pick(cause, ['kind', 'node']) },
  }));
  return [...manual, ...edits.map(measured)];
}

/** The report of `health` or `verify`. */
export function checksJson<T extends HealthReport & { causes?: Diagnosed[] }>({
  checks,
  causes,
  ...rest
}: T): ChecksJson<T> {
  return { ...rest, checks: checks.map(checkJson), ...(causes && { causes: causes.map(causeJson) }) };
}

function checkJson({ id, describe, how, result }: CheckReport): CheckJson {
  if (result.outcome !== 'fail') return { id, describe, how, result };
  const { problems, ...failure } = result;
  return { id, describe, how, result: { ...failure, ...(problems && { problems: problems.map(problemJson) }) } };
}

function problemJson(finding: Finding): ProblemJson {
  const { object: key, message, found: text = message, acceptedAs: subject, brokenNode: curedBy, next } = finding;
  const more = { subject, curedBy, ...pick(finding, ['node', 'left', 'occasional', 'recovering', 'retry']) };
  return { key, text, message, ...(next && { remedy: next.text }), ...more };
}

export function leaseJson(lease: RolloutLease): LeaseJson {
  return { ...lease, inProgress: lease.inProgress.map((node) => pick(node, OF_NODE_IN_PROGRESS)) };
}
