import type { ResourceChange } from '../../engine/pulumi/changes';
import { lossesBeyond, usersLosses } from '../../engine/state/usersResources';
import type { InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { needsMoreConsent } from '../../plan/deletions';
import { needsOnlyConfirmed, permissionsOf } from '../../plan/permissions';
import { EMPTY_REPORT, type PreflightReport } from '../../plan/preflightReport';
import type { RolloutContext } from '../../plan/rolloutContext';
import { remainingInRun, type Plan, type Preview } from '../../plan/rollPlan';
import type { Deadline } from '../common/deadline';
import type { Result } from '../common/outcome';
import type { Caller, Request } from '../common/request';
import type { Basis, Digests, Run, Session } from '../common/run';
import type { Continuation } from './continuation';

// What the phases of `roll` pass on, from the first one to the last.

/** One way through the phases. A change of the cluster before the confirmation outdates the plan, so another attempt follows. */
export interface Attempt {
  readonly session: Session;
  readonly request: Request;
  readonly caller: Caller;
  /** The time limit counts from there, in all attempts. */
  readonly began: number;
  /** A part finishes only the nodes that are out of service, on behalf of the whole rollout. */
  readonly scope: 'whole' | Part['because'];
  /** Plans that the user has confirmed in earlier attempts. */
  readonly confirmed: readonly Plan[];
  /** It saves a preview, unless what it has read has changed since. */
  readonly known?: KnownPreview | undefined;
}

export interface KnownPreview {
  previewed: Preview;
  /** The `updateDigest` of what it has read. */
  digest: string;
  /** The nodes that it was asked to replace. */
  replace: string[];
}

/** What an attempt has read. */
export interface Pass {
  attempt: Attempt;
  context: RolloutContext;
  /** The nodes that earlier runs have left out of service. */
  inProgress: string[];
  /** They are removed before the rollout. While a node is out of service, templates are removed only when they are due. */
  interruptedVms: InterruptedCreation[];
  previewed: Preview;
  digests: Digests;
  basis: Basis;
}

export interface PlannedPass extends Pass {
  plan: Plan;
}

/** Its preflight has found no blocker. */
export interface CheckedPass extends PlannedPass {
  report: PreflightReport;
  /** The machine configurations that are applied before the first node. */
  urgent: ResourceChange[];
  deadline: Deadline;
}

export interface ConfirmedPass extends CheckedPass {
  run: Run;
}

/** Why the whole rollout cannot begin, although these nodes must not wait for it. */
export type Part = { nodes: string[] } & (
  | { because: 'adoption' | 'refusal'; message: string }
  | { because: 'blockers'; message: string; others: string[]; continuation: Continuation }
);

/** How an attempt ends. */
export type End =
  | { next: 'exit'; result: Result }
  | { next: 'plan again'; attempt: Attempt }
  | { next: 'finish a part'; attempt: Attempt; part: Part };

export function exit(result: Result): End {
  return { next: 'exit', result };
}

export function planAgain(attempt: Attempt): End {
  return { next: 'plan again', attempt };
}

/** The rest of the rollout is blocked. This attempt only brings its nodes back, and does nothing that they do not need. */
export function onlyRestores({ scope }: Attempt): boolean {
  return scope === 'blockers' || scope === 'refusal';
}

/** Asks the caller, unless the plan needs nothing beyond one that is confirmed already. */
export async function isConfirmed(
  { caller, confirmed }: Attempt,
  plan: Plan,
  report: PreflightReport = EMPTY_REPORT,
): Promise<boolean> {
  const covers = (earlier: Plan): boolean =>
    needsOnlyConfirmed(permissionsOf(plan), permissionsOf(earlier)) &&
    !needsMoreConsent(plan, earlier) &&
    lossesBeyond(usersLosses(remainingInRun(plan)), usersLosses(remainingInRun(earlier))).length === 0;
  return confirmed.some(covers) || caller.confirm(plan, report);
}
