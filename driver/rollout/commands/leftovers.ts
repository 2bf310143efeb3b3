import { parseKustomizations } from '../../../config/values/kustomizations';
import { awaitingAdoption, requestToAdopt } from '../../../config/migrations/adopted';
import { connectKubernetes } from '../../engine/access/access';
import { reconcile } from '../../engine/repairs/reconcile';
import { remainingInRun, type RollPlan } from '../../plan/rollPlan';
import type { PreflightReport } from '../../plan/preflightReport';
import { kubernetesIn } from '../../plan/rolloutContext';
import { UpdateError } from '../../engine/pulumi/engine';
import { isNeeded } from '../../engine/vms/interruptedCreations';
import { neededBy, templateIdsIn } from '../common/prepare';
import { Blocked, ExitCode, notConfirmed } from '../../run/exit';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { FluxSuspension } from '../cluster/fluxSuspension';
import { updateDigest } from '../common/lastUpdate';
import { isOtherRunActive, leaseIn, tryReadLease } from '../common/lease';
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

/**
 * While a node is out of service, the rollout removes a template whose creation was interrupted only when it is due. A run that only
 * restores leaves out all templates that its nodes do not need.
 */
export function withDueTemplates(pass: Pass, whole: FullPlan): [Pass, FullPlan] {
  const { options, context, inProgress } = pass;
  if (inProgress.length === 0) return [pass, whole];
  const part = options.onlyRestores && { prepare: neededBy(context.config, whole.prepare, whole.nodes), remaining: [] };
  const interruptedVms = context.interruptedVms.filter(({ vm }) => isNeeded(vm, part && templateIdsIn(part.prepare)));
  const removed = interruptedVms.flatMap(({ vm }) => (vm.kind === 'template' ? vmText(vm) : []));
  return [
    { ...pass, context: { ...context, interruptedVms } },
    { ...whole, ...part, ...(removed.length > 0 && { removed }) },
  ];
}

/** VMs whose creation was interrupted are part of what the user confirms. A new plan follows their removal. */
export async function removeInterruptedVms(
  { options, interruptedVms, inProgress, previewed, digest: planDigest }: Pass,
  plan: FullPlan,
  report: PreflightReport,
): Promise<Next> {
  const removed = [...interruptedVms.map(({ vm }) => vmText(vm)), ...(plan.removed ?? [])];
  if (!(await options.confirm({ ...plan, removed }, report))) return stoppedBy(notConfirmed(), options.log);
  for (const { vm } of interruptedVms) options.log.progress(`removing the half created VM ${vm.vmId}`, vm.name);
  // If the state never had these VMs, their removal does not change the preview, and the node need not wait for another one.
  const digest = await updateDigest({ ...options, planDigest, policyPacks: options.policyPacks ?? [] });
  await reconcile({ ...options, neededTemplates: inProgress.length > 0 ? [] : undefined });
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
  const hasOthers = planned.some((name) => !unfinished.includes(name));
  if (options.afterPart || unfinished.length === 0 || !(hasOthers || plan.prepare.length > 0)) {
    // This run would not change them, so it cannot finish them.
    const left = inProgress.filter((name) => !planned.includes(name)).join(', ');
    if (kubernetesIn(context)) await cleanUpAfterCrash(options, context.config);
    // The blocker of a drained host names its own way out, and `abort` is refused meanwhile.
    if (left === '' || lease?.host !== undefined) return stopped(ExitCode.blocked, blocked);
    const advice = `An earlier run left ${left} out of service, which may be the reason. Next: ${proxOps('abort')} && ${forSameNodes('roll')}`;
    return stopped(ExitCode.blocked, `${blocked}\n${advice}`);
  }
  const others = hasOthers ? 'other nodes' : 'other changes';
  options.log.progress(`${others} are blocked: this run only finishes ${unfinished.join(', ')}`);
  const continuation = new Continuation(options, planned, context.config);
  continuation.note(planned, unfinished);
  const afterPart = (part: Result): Next => {
    continuation.note(planned.filter((name) => !unfinished.includes(name)));
    const names = unfinished.join(', ');
    const message = `This run has only finished ${names}, because ${others} were blocked. Next: ${continuation.command()}`;
    continuation.end();
    const isFinished = ['done', 'incomplete'].includes(part.outcome);
    // No one reads that advice in time. A new plan shows whether the others are still blocked.
    if (isFinished && (options.plansAgain ?? options.unattended) === true) return options;
    if (!isFinished && part.exitCode !== ExitCode.blocked) return part;
    const text = isFinished ? message : (part.message ?? '');
    const whole = `\nThe plan for all nodes had this result, possibly because of ${names}:\n${problems}`;
    return stopped(ExitCode.blocked, text.includes(problems) ? text : `${text}${whole}`);
  };
  return { ...options, nodes: unfinished, onlyRestores: true, afterPart };
}

/**
 * The same for a refusal that leaves no plan, such as the violation of a policy, or a template whose id is taken.
 * @throws the error, unless it is a refusal, and a node is out of service that this run may bring back.
 */
export async function finishDespite(options: Request, error: unknown): Promise<Request> {
  if (!(error instanceof Blocked || error instanceof UpdateError) || options.afterPart) throw error;
  const { stack, log } = options;
  const lease = await tryReadLease(stack);
  if (lease?.host !== undefined || isOtherRunActive(options, lease)) throw error;
  const names = await readNamesInProgress(stack, lease).catch(() => []);
  if (names.length === 0) throw error;
  log.progress(`the rollout is blocked: this run only finishes ${names.join(', ')}`);
  const afterPart = (part: Result): Result =>
    part.exitCode === ExitCode.ok
      ? stopped(ExitCode.blocked, `${error.message}\nThis run has only finished ${names.join(', ')}.`)
      : part;
  const nodes = names.filter((name) => options.nodes?.includes(name) ?? true);
  return { ...options, nodes, onlyRestores: true, afterPart };
}
