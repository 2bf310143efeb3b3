import { pick } from 'es-toolkit/object/pick';
import {
  type PublishedCause,
  publishedCause,
  type PublishedProblem,
  publishedProblem,
} from '@prox-ops/operations/runtime/findings/published';
import type { CheckReport, HealthReport } from '@prox-ops/operations/checks/runner';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import type { NodeInProgress, RolloutLease } from '@prox-ops/operations/lease/leaseRecord';

/* What --json prints of internal objects. A field that is named here is a promise to scripts; any other field stays private. */

const OF_NODE_IN_PROGRESS = [
  ...(['node', 'step', 'vm', 'wantsNewVm', 'fault', 'undo', 'before', 'served', 'namePaths', 'memberships'] as const),
  ...(['savedBoot', 'installBoot', 'dataDisk', 'keeps', 'held', 'evacuated'] as const),
  ...(['pools', 'places', 'longhornDisks', 'givenUpMachine'] as const),
];

type NodeInProgressJson = Pick<NodeInProgress, (typeof OF_NODE_IN_PROGRESS)[number]>;

type CheckOutcome = CheckReport['result'];
type FailedCheck = Extract<CheckOutcome, { outcome: 'fail' }>;
type CheckJson = Omit<CheckReport, 'result'> & {
  result: Exclude<CheckOutcome, FailedCheck> | (Omit<FailedCheck, 'problems'> & { problems?: PublishedProblem[] });
};
export type ChecksJson<T> = Omit<T, 'checks' | 'causes'> & { checks: CheckJson[]; causes?: PublishedCause[] };

export type LeaseJson = Omit<RolloutLease, 'inProgress'> & {
  inProgress: NodeInProgressJson[];
};

/** The report of `health` or `verify`. */
export function checksJson<T extends HealthReport & { causes?: Diagnosed[] }>({
  checks,
  causes,
  ...rest
}: T): ChecksJson<T> {
  return { ...rest, checks: checks.map(checkJson), ...(causes && { causes: causes.map(publishedCause) }) };
}

function checkJson({ id, describe, how, result }: CheckReport): CheckJson {
  if (result.outcome !== 'fail') return { id, describe, how, result };
  const { problems, ...failure } = result;
  return { id, describe, how, result: { ...failure, ...(problems && { problems: problems.map(publishedProblem) }) } };
}

export function leaseJson(lease: RolloutLease): LeaseJson {
  return { ...lease, inProgress: lease.inProgress.map((node) => pick(node, OF_NODE_IN_PROGRESS)) };
}
