import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { forSameNodes } from '@prox-ops/operations/runtime/findings/remedy';
import type { StackConfig } from '../../../config/schema';
import { preflightReport, type PreflightReport } from '../../plan/preflightReport';
import type { PreflightPlan } from '../../plan/preflightRequest';
import type { RolloutContext } from '../../plan/rolloutContext';
import { BEFORE_PREVIEW, type BuildCommand } from '../../plan/rules/rules';
import { tokenFindings } from '../../plan/rules/token';
import { waitingFor } from '../../run/activity';
import { Blocked } from '../../run/exit';
import { preflightEvent, bySeverity } from '../../run/publishedFindings';
import type { Stack } from '@pulumi/pulumi/automation';
import type { Session } from '../common/run';
import { refusalText } from '../../show/findings';
import type { StackView } from '../../engine/view';

const PREFLIGHT = 'Running the preflight';

/**
 * Checks and logs what the plan will meet, before anything is changed.
 * @returns why the roll must not begin, undefined when it may, and the report of the preflight. A
 * held stack lock does not block: the roll waits for it, and names its holder when it gives up.
 */
export async function findBlockers(
  { log, stack }: Session,
  plan: PreflightPlan,
  context: RolloutContext,
): Promise<{ blocked?: string; report: PreflightReport }> {
  const report = await waitingFor(PREFLIGHT, () => preflightReport(stack, plan, context));
  const { blockers, warnings, replicas } = report;
  log.emit(preflightEvent([...blockers, ...warnings], replicas));
  const blocking = blockers.filter(({ topic }) => topic !== 'lock');
  if (blocking.length === 0) return { report };
  const blocked = `${refusalText(blocking)}\nTo see the whole plan, run ${forSameNodes('plan')}`;
  return { blocked, report };
}

/** The same for a command that shows no plan. It logs only if there is a finding. @throws Blocked. */
export async function requirePreflight(
  { log, stack }: Session,
  plan: PreflightPlan,
  context: RolloutContext,
): Promise<PreflightReport> {
  const report = await waitingFor(PREFLIGHT, () => preflightReport(stack, plan, context));
  const { blockers, warnings, replicas } = report;
  // Another plan follows the removal of VMs whose creation was interrupted.
  if (blockers.length > 0 || (warnings.length > 0 && context.interruptedVms.length === 0))
    log.emit(preflightEvent([...blockers, ...warnings], replicas));
  refuse(blockers);
  return report;
}

/** Asks the rules that need no plan. @throws Blocked with the blockers of the first one that has any. */
export async function refuseBeforePreview(command: BuildCommand, view: StackView<Stack>): Promise<void> {
  for (const find of BEFORE_PREVIEW[command]) refuse(bySeverity(await find(view)).blockers);
}

/** For a command that checks a token, and has no run. @throws Blocked with every privilege that the token lacks. */
export async function refuseMissingPrivileges(token: string, config: StackConfig): Promise<void> {
  refuse(await tokenFindings(token, config));
}

export function refuse(findings: Finding[]): void {
  if (findings.length === 0) return;
  throw new Blocked(refusalText(findings), findings);
}
