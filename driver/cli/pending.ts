import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { Comparison } from '../plan/drift/compare';
import { unreadText } from '../plan/drift/differenceText';
import type { Plan } from '../plan/rollPlan';
import type { StackStatus } from '../plan/stackStatus';
import { isUnanswered } from '../plan/unanswered';
import { CommandError, ExitCode } from '../run/exit';
import type { SituationFinding } from './situation/read';

/* The answers of `--exit-code`. What could not be read may differ, so it never counts as "nothing is pending". */

export interface ExitCodeFlag {
  exitCode?: boolean;
}

/** @throws CommandError if the answer is not known. */
export function exitCodeOfStatus(
  { edits, manualChanges, unread, state, causes, held }: StackStatus,
  situation: SituationFinding | undefined,
): ExitCode {
  if (
    edits.length + manualChanges.length + held.length > 0 ||
    causes.some(({ cause }) => cause.isDown) ||
    situation !== undefined ||
    hasNodeOut(state.lease)
  )
    return ExitCode.pending;
  if (unread.length > 0) throw notKnown(unreadText(unread));
  return ExitCode.ok;
}

interface Known {
  /** Undefined if the Kubernetes API did not answer. */
  machines: Pick<Comparison, 'edits' | 'manualChanges' | 'unread'> | undefined;
  lease: RolloutLease | undefined;
}

/**
 * For a plan without blockers.
 * @param mayBeOutdated asks about the components, of which a plan lists none if it could not read them.
 * @throws CommandError if the answer is not known.
 */
export async function exitCodeOfPlan(
  plan: Plan,
  { machines, lease }: Known,
  mayBeOutdated: () => Promise<boolean>,
): Promise<ExitCode> {
  const { nodes, prepare, remaining, removed, components, takenBack, manualChanges } = plan;
  const changed = manualChanges.filter((one) => !isUnanswered(one));
  const found = [
    nodes,
    prepare,
    remaining,
    removed,
    components,
    takenBack,
    changed,
    plan.held,
    machines?.edits ?? [],
    machines?.manualChanges ?? [],
  ];
  if (found.some(({ length }) => length > 0) || hasNodeOut(lease)) return ExitCode.pending;
  if (!machines) throw notKnown('The Kubernetes API did not answer.');
  if (machines.unread.length > 0) throw notKnown(unreadText(machines.unread));
  if (await mayBeOutdated()) throw notKnown('kube-proxy, flannel and CoreDNS could not be read.');
  return ExitCode.ok;
}

/** A node that a run has out of service is not compared. */
function hasNodeOut(lease: RolloutLease | undefined): boolean {
  return lease !== undefined && lease.inProgress.length > 0;
}

function notKnown(why: string): CommandError {
  return new CommandError(`It is not known whether something is pending. ${why}`);
}
