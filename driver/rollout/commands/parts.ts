import { forSameNodes, proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import { awaitingAdoption, requestToAdopt } from '../../../config/migrations/adopted';
import { UpdateError } from '../../engine/pulumi/engine';
import { kubernetesIn } from '../../plan/rolloutContext';
import { Blocked, ExitCode } from '../../run/exit';
import { namesOf } from '../../show/planView';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { isOtherRunActive, leaseIn, tryReadLease } from '../common/lease';
import { stopped, type Result } from '../common/outcome';
import { readNamesInProgress } from '../methods/nodesInProgress';
import { type Attempt, type End, exit, type Part, type Pass, planAgain, type PlannedPass } from './attempt';
import { Continuation } from './continuation';

// A node that is out of service must not wait for what blocks the rollout: it may be the reason. So a part of the rollout
// finishes it, with a separate plan. A part has no further parts.

/** Without an unfinished node, `readPlan` refuses. */
export function finishBeforeAdoption(pass: Pass): Pass | End {
  const { attempt, context, inProgress } = pass;
  const { config, state } = context;
  const message = requestToAdopt(config);
  if (message === undefined || attempt.scope !== 'whole') return pass;
  const unjoined = awaitingAdoption(config).filter((name) => state.isUnfinished(name));
  const unfinished = [...new Set([...inProgress, ...unjoined])];
  if (unfinished.length === 0) return pass;
  const nodes = selected(attempt, unfinished).filter((name) => state.ofNode(name).length > 0);
  return { next: 'finish a part', attempt, part: { because: 'adoption', nodes, message } };
}

/**
 * For the blockers of a preflight.
 * @param problems the blockers and their advice, without what `blocked` says about the changes so far.
 */
export async function finishOnly(
  { attempt, context, plan }: PlannedPass,
  blocked: string,
  problems: string,
): Promise<End> {
  const { session, request } = attempt;
  const lease = leaseIn(context);
  // An update may have run since the plan.
  const inProgress = await readNamesInProgress(session.stack, lease);
  const planned = namesOf(plan.nodes);
  // A node that does not differ from the stack file is in no plan. Every run returns it to service, unless its host is drained.
  const onlyReturns = (name: string): boolean =>
    lease?.host === undefined && name in context.config.nodes && !plan.pending.some((node) => node.name === name);
  const nodes = inProgress.filter((name) => planned.includes(name) || onlyReturns(name));
  const others = planned.filter((name) => !nodes.includes(name));
  if (attempt.scope !== 'whole' || nodes.length === 0 || others.length + plan.prepare.length === 0) {
    // This run would not change them, so it cannot finish them.
    const left = inProgress.filter((name) => !planned.includes(name)).join(', ');
    if (kubernetesIn(context)) await cleanUpAfterCrash(session, context.config);
    // The blocker of a drained host names its own way out, and `abort` is refused meanwhile.
    if (left === '' || lease?.host !== undefined) return blockedBy(blocked);
    const advice = withNext(
      `An earlier run left ${left} out of service, which may be the reason.`,
      `${proxOps('abort')} && ${forSameNodes('roll')}`,
      ' ',
    );
    return blockedBy(`${blocked}\n${advice}`);
  }
  session.log.progress(`${whatIsBlocked(others)} are blocked: this run only finishes ${nodes.join(', ')}`);
  const continuation = new Continuation(session.stack, request, planned, context.config);
  continuation.note(planned, nodes);
  const part: Part = { because: 'blockers', nodes, message: problems, others, continuation };
  return { next: 'finish a part', attempt, part };
}

/**
 * For a refusal that leaves no plan, such as the violation of a policy, or a template whose id is taken.
 * @throws the error, unless it is a refusal, and a node is out of service that this run may bring back.
 */
export async function finishDespite(attempt: Attempt, error: unknown): Promise<End> {
  if (!(error instanceof Blocked || error instanceof UpdateError) || attempt.scope !== 'whole') throw error;
  const { stack, log } = attempt.session;
  const lease = await tryReadLease(stack);
  if (lease?.host !== undefined || isOtherRunActive(attempt.session, lease)) throw error;
  const names = await readNamesInProgress(stack, lease).catch(() => []);
  if (names.length === 0) throw error;
  log.progress(`the rollout is blocked: this run only finishes ${names.join(', ')}`);
  const message = `${error.message}\nThis run has only finished ${names.join(', ')}.`;
  return { next: 'finish a part', attempt, part: { because: 'refusal', nodes: selected(attempt, names), message } };
}

export function attemptAt({ because, nodes }: Part, whole: Attempt): Attempt {
  return { ...whole, scope: because, request: { ...whole.request, nodes } };
}

/** What follows for the whole rollout, once its part has ended with this result. */
export function endAfterPart(whole: Attempt, part: Part, result: Result): End {
  if (part.because !== 'blockers') return result.exitCode === ExitCode.ok ? blockedBy(part.message) : exit(result);
  const { nodes, message: problems, others, continuation } = part;
  const names = nodes.join(', ');
  continuation.note(others);
  const finished = withNext(
    `This run has only finished ${names}, because ${whatIsBlocked(others)} were blocked.`,
    continuation.command(),
    ' ',
  );
  continuation.end();
  const isFinished = ['done', 'incomplete'].includes(result.outcome);
  // No one reads that advice in time. A new plan shows whether the others are still blocked.
  if (isFinished && (whole.request.unattended || whole.caller.isScript))
    return planAgain(withoutReplaced(whole, nodes));
  if (!isFinished && result.exitCode !== ExitCode.blocked) return exit(result);
  const text = isFinished ? finished : (result.message ?? '');
  const ofAll = `\nThe plan for all nodes had this result, possibly because of ${names}:\n${problems}`;
  return blockedBy(text.includes(problems) ? text : `${text}${ofAll}`);
}

/** The part has given these nodes their new VMs. */
function withoutReplaced(attempt: Attempt, finished: string[]): Attempt {
  const replace = attempt.request.replace.filter((name) => !finished.includes(name));
  return { ...attempt, request: { ...attempt.request, replace } };
}

function selected({ request: { nodes } }: Attempt, names: string[]): string[] {
  return names.filter((name) => nodes?.includes(name) ?? true);
}

function whatIsBlocked(otherNodes: string[]): string {
  return otherNodes.length > 0 ? 'other nodes' : 'other changes';
}

function blockedBy(message: string): End {
  return exit(stopped(ExitCode.blocked, message));
}
