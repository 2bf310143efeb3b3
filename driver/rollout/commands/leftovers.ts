import { parseKustomizations } from '../../../config/values/kustomizations';
import { awaitingAdoption, requestToAdopt } from '../../../config/migrations/adopted';
import { connectKubernetes } from '../../engine/access/access';
import { reconcile } from '../../engine/repairs/reconcile';
import { remainingInRun, type RollPlan } from '../../plan/rollPlan';
import type { PreflightReport } from '../../plan/preflightReport';
import { kubernetesIn } from '../../plan/rolloutContext';
import { ExitCode, notConfirmed } from '../../run/exit';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { FluxSuspension } from '../cluster/fluxSuspension';
import { updateDigest } from '../common/lastUpdate';
import { leaseIn } from '../common/lease';
import type { FullPlan } from '../../plan/readPlan';
import { interruptedSettings, revertInterrupted, readNamesInProgress } from '../methods/nodesInProgress';
import { stopped, stoppedBy, type Result } from '../common/outcome';
import { Continuation } from './continuation';
import { forSameNodes, proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { needsOnlyConfirmed, permissionsOf } from '../../plan/permissions';
import { namesOf } from '../../show/planView';
import { vmText } from '@prox-ops/operations/deletion/doomed';
import { needsMoreConsent } from '../../plan/deletions';
import { lossesBeyond, usersLosses } from '../../engine/state/usersResources';
import type { Next, Pass, Request } from './rollPass';

// What an earlier run has left is dealt with before the plan of `roll`. Each function returns what follows it.

/** The plan was made with the half changed node, so a new one follows. */
export async function revertSettings({ options, context }: Pass): Promise<Next | undefined> {
  const { config } = context;
  const toRevert = interruptedSettings(options, leaseIn(context));
  if (toRevert.length === 0) return undefined;
  if (!(await options.confirm({ nodes: [], prepare: [], remaining: [], takenBack: toRevert })))
    return stoppedBy(notConfirmed(), options.log);
  const flux = new FluxSuspension(await connectKubernetes(options.stack, config), options);
  try {
    // The way back may drain the node again.
    await flux.suspend(parseKustomizations(options.suspendFlux ?? config.rollout.suspendFlux));
    await revertInterrupted(options, toRevert);
  } catch (error) {
    return stoppedBy(error, options.log);
  } finally {
    await cleanUpAfterCrash(options, config);
  }
  return options;
}

/** Without an unfinished node, `readPlan` refuses. */
export function finishBeforeAdoption({ options, context: { config, state }, inProgress }: Pass): Next | undefined {
  const request = requestToAdopt(config);
  if (request === undefined || options.afterPart) return undefined;
  const unjoined = awaitingAdoption(config).filter((name) => state.isUnfinished(name));
  const unfinished = [...new Set([...inProgress, ...unjoined])];
  if (unfinished.length === 0) return undefined;
  const nodes = unfinished.filter((name) => state.ofNode(name).length > 0 && (options.nodes?.includes(name) ?? true));
  const afterPart = (part: Result): Result =>
    part.exitCode === ExitCode.ok ? stopped(ExitCode.blocked, request) : part;
  return { ...options, nodes, afterPart };
}

/** VMs whose creation was interrupted are part of what the user confirms. A new plan follows their removal. */
export async function removeInterruptedVms(
  { options, interruptedVms, previewed, digest: planDigest }: Pass,
  plan: FullPlan,
  report: PreflightReport,
): Promise<Next> {
  const removed = interruptedVms.map(({ vm }) => vmText(vm));
  if (!(await options.confirm({ ...plan, removed }, report))) return stoppedBy(notConfirmed(), options.log);
  for (const { vm } of interruptedVms) options.log.progress(`removing the half created VM ${vm.vmId}`, vm.name);
  // If the state never had these VMs, their removal does not change the preview, and the node need not wait for another one.
  const digest = await updateDigest({ ...options, planDigest, policyPacks: options.policyPacks ?? [] });
  await reconcile(options);
  options.log.noteChange();
  const isConfirmed = (next: RollPlan): boolean =>
    needsOnlyConfirmed(permissionsOf(next), permissionsOf(plan)) &&
    !needsMoreConsent(next, plan) &&
    lossesBeyond(usersLosses(remainingInRun(next)), usersLosses(remainingInRun(plan))).length === 0;
  const confirmIfMore: Request['confirm'] = async (next, nextReport) =>
    isConfirmed(next) || options.confirm(next, nextReport);
  return { ...options, confirm: confirmIfMore, previewed: { plan: previewed, digest, replace: options.replace } };
}

/**
 * A node that is out of service must not wait for a blocker of another node: it may be the reason for that blocker. So
 * the run finishes it, and then stops.
 * @param problems the blockers and their advice, without what `blocked` says about the changes so far.
 */
export async function finishOnly(
  { options, context }: Pass,
  plan: FullPlan,
  blocked: string,
  problems: string,
): Promise<Next> {
  const lease = leaseIn(context);
  // An update may have run since the plan.
  const inProgress = await readNamesInProgress(options.stack, lease);
  const planned = namesOf(plan.nodes);
  // A node that does not differ from the stack file is in no plan. Every run returns it to service, unless its host is drained.
  const onlyReturns = (name: string): boolean =>
    lease?.host === undefined && name in context.config.nodes && !plan.pending.some((node) => node.name === name);
  const unfinished = inProgress.filter((name) => planned.includes(name) || onlyReturns(name));
  if (options.afterPart || unfinished.length === 0 || planned.every((name) => unfinished.includes(name))) {
    // This run would not change them, so it cannot finish them.
    const others = inProgress.filter((name) => !planned.includes(name)).join(', ');
    if (kubernetesIn(context)) await cleanUpAfterCrash(options, context.config);
    // The blocker of a drained host names its own way out, and `abort` is refused meanwhile.
    if (others === '' || lease?.host !== undefined) return stopped(ExitCode.blocked, blocked);
    const advice = `An earlier run left ${others} out of service, which may be the reason. Next: ${proxOps('abort')} && ${forSameNodes('roll')}`;
    return stopped(ExitCode.blocked, `${blocked}\n${advice}`);
  }
  options.log.progress(`other nodes are blocked: this run only finishes ${unfinished.join(', ')}`);
  const continuation = new Continuation(options, planned, context.config);
  continuation.note(planned, unfinished);
  const afterPart = (part: Result): Next => {
    continuation.note(planned.filter((name) => !unfinished.includes(name)));
    const names = unfinished.join(', ');
    const message = `This run has only finished ${names}, because other nodes were blocked. Next: ${continuation.command()}`;
    continuation.end();
    const isFinished = ['done', 'incomplete'].includes(part.outcome);
    // No one reads that advice in time. A new plan shows whether the others are still blocked.
    if (isFinished && (options.plansAgain ?? options.unattended) === true) return options;
    if (!isFinished && part.exitCode !== ExitCode.blocked) return part;
    const text = isFinished ? message : (part.message ?? '');
    const others = `\nThe plan for all nodes had this result, possibly because of ${names}:\n${problems}`;
    return stopped(ExitCode.blocked, text.includes(problems) ? text : `${text}${others}`);
  };
  return { ...options, nodes: unfinished, afterPart };
}
