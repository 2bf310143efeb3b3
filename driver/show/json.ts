import { pick } from 'es-toolkit/object/pick';
import type { CheckReport, HealthReport } from '@prox-ops/operations/checks/runner';
import type { Symptom } from '@prox-ops/operations/cluster/check';
import type { Cause } from '@prox-ops/operations/diagnosis/cause';
import type { NodeInProgress, RolloutLease } from '@prox-ops/operations/lease/leaseRecord';

/* What --json prints of internal objects. A field that is named here is a promise to scripts; any other field stays private. */

const OF_CAUSE = [
  'kind',
  'layer',
  'node',
  'isDown',
  'stopsApi',
  'code',
  'object',
  'message',
  'because',
  'way',
] as const;
const OF_PROBLEM = [
  ...(['key', 'node', 'subject', 'text', 'message', 'remedy'] as const),
  ...(['curedBy', 'left', 'occasional', 'recovering', 'retry'] as const),
];
const OF_NODE_IN_PROGRESS = [
  ...(['node', 'step', 'vm', 'wantsNewVm', 'fault', 'undo', 'before', 'served', 'namePaths', 'memberships'] as const),
  ...(['savedBoot', 'installBoot', 'dataDisk', 'keeps', 'held', 'evacuated', 'replicasLost'] as const),
  ...(['pools', 'places', 'longhornDisks'] as const),
];

/** Its `code` is open, because a later release adds codes. */
export type CauseJson = Omit<Pick<Cause, (typeof OF_CAUSE)[number]>, 'code'> & { code: string };
type ProblemJson = Pick<Symptom, (typeof OF_PROBLEM)[number]>;
type NodeInProgressJson = Pick<NodeInProgress, (typeof OF_NODE_IN_PROGRESS)[number]>;

type CheckOutcome = CheckReport['result'];
type FailedCheck = Extract<CheckOutcome, { outcome: 'fail' }>;
type CheckJson = Omit<CheckReport, 'result'> & {
  result: Exclude<CheckOutcome, FailedCheck> | (Omit<FailedCheck, 'problems'> & { problems?: ProblemJson[] });
};
export type ChecksJson<T> = Omit<T, 'checks' | 'causes'> & { checks: CheckJson[]; causes?: CauseJson[] };

export type LeaseJson = Omit<RolloutLease, 'inProgress'> & {
  inProgress: NodeInProgressJson[];
};

export function causeJson(cause: Cause): CauseJson {
  return pick(cause, OF_CAUSE);
}

/** The report of `health` or `verify`. */
export function checksJson<T extends HealthReport & { causes?: Cause[] }>({
  checks,
  causes,
  ...rest
}: T): ChecksJson<T> {
  return { ...rest, checks: checks.map(checkJson), ...(causes && { causes: causes.map(causeJson) }) };
}

function checkJson({ id, describe, how, result }: CheckReport): CheckJson {
  if (result.outcome !== 'fail' || !result.problems) return { id, describe, how, result };
  return { id, describe, how, result: { ...result, problems: result.problems.map((one) => pick(one, OF_PROBLEM)) } };
}

export function leaseJson(lease: RolloutLease): LeaseJson {
  return { ...lease, inProgress: lease.inProgress.map((node) => pick(node, OF_NODE_IN_PROGRESS)) };
}
