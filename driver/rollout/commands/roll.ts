import { isDeepStrictEqual } from 'node:util';
import { blocks } from '@prox-ops/operations/diagnosis/gates';
import type { Stack } from '@pulumi/pulumi/automation';
import { parseKustomizations } from '../../../config/values/kustomizations';
import { awaitingAdoption, requestToAdopt } from '../../../config/migrations/adopted';
import { planCluster } from '../../../config/plan';
import { heldNodes } from '../../../config/releases/held';
import { connectKubernetes } from '../../engine/access/access';
import type { ResourceChange } from '../../engine/pulumi/changes';
import type { InterruptedCreation } from '../../engine/vms/interruptedCreations';
import { clusterPorts } from '../../engine/access/ports';
import { reconcile } from '../../engine/repairs/reconcile';
import { refuseStaleState } from '../../engine/repairs/staleState';
import { readState } from '../../engine/state/state';
import { lastChangesOf, nodesLeftOut, planRoll, type RollPlan } from '../../plan/rollPlan';
import { planPorts } from '../../plan/ports';
import type { PreflightReport } from '../../plan/preflightReport';
import { preflightRequest } from '../../plan/preflightRequest';
import { removedNodes } from '../../plan/renamedNodes';
import { kubernetesIn, type RolloutContext } from '../../plan/rolloutContext';
import { enforceChangePolicies } from '../../policyCheck/enforce';
import { Blocked, CommandError, ExitCode, notConfirmed, withExtent } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { findBlockers } from '../guards/blockers';
import { Deadline } from '../common/deadline';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { refuseFailedReleases } from '../../plan/failedReleases';
import { FluxSuspension } from '../cluster/fluxSuspension';
import { updateDigest } from '../common/lastUpdate';
import { leaseIn } from '../common/lease';
import { copyableNodes, linkableNodes } from '../methods/linkedClones';
import { readPlan, type FullPlan } from '../../plan/readPlan';
import { interruptedSettings, namesInProgress, revertInterrupted, unfinishedOfBatch } from '../methods/nodesInProgress';
import { outOfTime, stopped, stoppedBy, type Result } from '../common/outcome';
import { withPreview } from '../common/prepare';
import { Continuation } from './continuation';
import { confirmRun, type Proposal } from './frame';
import { unlessIncomplete } from './incomplete';
import { rollOut } from './rollOut';
import { plannedComponents } from '../cluster/talosManifests';
import { contextOf, EMPTY_REPORT, type RollOptions } from '../common/update';
import { configureBlocked, configureFirst, urgentConfigurations } from '../cluster/urgentConfigurations';
import { forSameNodes, proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { combinePermissions, needsOnlyConfirmed, permissionsOf, toRestore } from '../../plan/permissions';
import { namesOf } from '../../show/planView';
import { vmText } from '@prox-ops/operations/deletion/doomed';
import { addOwnershipTags } from '../../engine/repairs/ownershipTags';
import { needsMoreConsent } from '../../plan/deletions';
import { finishLateJoins } from '../common/lateJoins';
import { lossesBeyond, usersLosses } from '../../engine/state/usersResources';
import { previewAsRoll } from './previewAsRoll';
import { blockWithoutLease, warnOfCauses } from '../guards/causes';

interface Request extends RollOptions {
  /** The time limit counts from there, also if the run plans again. */
  began: number;
  /** Only for a plan that finishes some nodes on behalf of a wider one. It turns its result into what follows. */
  afterPart?: (result: Result) => Next;
}

/** The result of the run, or the request for a new plan. A change of the cluster outdates the plan before it. */
type Next = Result | Request;

/** What a run knows for one plan. A stage that changes the cluster is the last one to use it. */
interface Planning {
  options: Request;
  context: RolloutContext;
  /** The nodes that earlier runs have left out of service. */
  inProgress: string[];
  interruptedVms: InterruptedCreation[];
  digest: string;
  previewed: RollPlan;
  /** Set by `chooseMethods`. */
  plan: FullPlan;
  /** Set by `preflight`. */
  report: PreflightReport;
  urgent: ResourceChange[];
}

/** Undefined: the next stage follows. */
type Ending = Promise<Next | undefined>;

/** What comes before the confirmation. */
const STAGES = [
  revertFirst,
  finishBeforeAdoption,
  chooseMethods,
  endIfDone,
  preflight,
  removeInterruptedVms,
  endIfLate,
];

/**
 * Replaces every node that differs from the stack file, one after the other, or several workers at a time with
 * `parallel`. Nothing is changed before the user has confirmed it. Failures are logged, not thrown. @returns the exit code.
 */
export async function roll(options: RollOptions): Promise<ExitCode> {
  const started = Date.now();
  const began = clusterPorts(options.stack).clock.now();
  let next: Next = { ...options, began };
  while (!isResult(next)) {
    const { afterPart }: Request = next;
    next = await planAndRun(next);
    if (afterPart && isResult(next)) next = afterPart(next);
  }
  const { outcome, exitCode, message } = next;
  options.log.emit({ type: 'run.finished', outcome, ms: Date.now() - started, exitCode, message });
  return exitCode;
}

function isResult(next: Next): next is Result {
  return 'exitCode' in next;
}

/** Cleans up after a killed run, then reads the plan, the state and the cluster. */
async function readPlanning(options: Request): Promise<Planning> {
  const { stack, replace = [] } = options;
  await refuseWrongNodes(stack, options);
  const interruptedVms = await reconcile({ ...options, keepInterruptedVms: true }).catch(async (error: unknown) => {
    if (error instanceof Blocked) await cleanUpAfterCrash(options, await stackConfig(stack));
    throw error;
  });
  if (interruptedVms.length === 0) {
    await refuseStaleState(stack);
    const noteChange = (): void => options.log.noteChange();
    await addOwnershipTags(stack, { report: options.log.reconciled, signal: options.signal, noteChange });
  }
  const digest = planPorts(stack).planDigest(stack);
  const run = { ...options, programDigest: planPorts(stack).programDigest(stack) };
  const { previewed: known, policyPacks = [] } = options;
  const isKnown = known && known.digest === (await updateDigest({ stack, planDigest: digest, policyPacks }));
  const {
    previewed,
    cluster: context,
    requested,
  } = await previewAsRoll(stack, replace, options.runId, async (forced, acceptUsedIds) =>
    isKnown && isDeepStrictEqual(forced, known.replace ?? [])
      ? known.plan
      : planRoll(stack, { ...contextOf(options), acceptUsedIds }, policyPacks, forced),
  );
  if (requested.length > 0) run.replace = [...replace, ...requested];
  const inProgress = namesInProgress(leaseIn(context), context.state.halfReplacedNodes());
  const later = { plan: { ...previewed, pending: [] }, report: EMPTY_REPORT, urgent: [] };
  return { options: withPreview(run, previewed), context, inProgress, interruptedVms, digest, previewed, ...later };
}

async function planAndRun(request: Request): Promise<Next> {
  const planning = await readPlanning(request);
  for (const stage of STAGES) {
    const next = await stage(planning);
    if (next) return next;
  }
  const { options, plan, context } = planning;
  await enforceChangePolicies(options, { ...plan, nodes: plan.pending }, plan.nodes);
  const confirmed = await confirmRun(options, proposalOf(planning));
  if (!confirmed) return stoppedBy(notConfirmed(), options.log);
  // After a part, the wider run is the one to continue.
  const selection = options.afterPart ? { stack: options.stack } : options;
  const continuation = new Continuation(selection, namesOf(plan.nodes), context.config);
  return runPlan({ ...planning, options: confirmed }, continuation).finally(() => continuation.end());
}

function proposalOf({ options, plan, report, inProgress }: Planning): Proposal {
  return {
    command: 'roll',
    changes: plan.nodes.map((node) => ({ ...node, expectedMs: report.expected[node.name]?.ms })),
    // Every run first returns what earlier runs have left out of service.
    permissions: combinePermissions(permissionsOf(plan), toRestore(inProgress)),
    deletions: plan.deletions,
    usersLosses: usersLosses(lastChangesOf(plan)),
    inProgress,
    parallel: options.parallel,
    confirm: () => options.confirm(plan, report),
  };
}

async function runPlan(planning: Planning, continuation: Continuation): Promise<Result> {
  const { options, context, digest, plan, urgent } = planning;
  const { config, snapshot } = context;
  await configureFirst(options, urgent);
  // Without a cluster, an interrupted run has suspended Flux already, and that is saved with etcd.
  const flux = 'unbuilt' in snapshot && { suspendFlux: [] };
  const clones = { linkable: linkableNodes(config, snapshot), copyable: copyableNodes(config, snapshot) };
  const run = { ...options, ...flux, ...clones, planDigest: digest };
  return rollOut(run, config, { plan, nodes: plan.nodes, continuation, deadline: deadlineOf(planning) });
}

/** The preflight lets a node get its new VM although another one is down, and cannot take its part of the last update. */
function downForLastUpdate({ context, plan, inProgress }: Planning): string[] {
  const { updates = [] } = preflightRequest(plan, context.config);
  const changes = updates.filter(({ name }) => !inProgress.includes(name));
  const causes = (context.causes ?? []).filter((cause) => blocks(cause, { command: 'roll', changes }));
  return [...new Set(causes.flatMap(({ node }) => node ?? []))];
}

/** The plan was made with the half changed node, so a new one follows. */
async function revertFirst({ options, context }: Planning): Ending {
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
function finishBeforeAdoption({ options, context: { config, state }, inProgress }: Planning): Next | undefined {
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

/** A node that turns out to have joined is planned again, like any other. */
async function chooseMethods(planning: Planning): Ending {
  const { options, context, previewed } = planning;
  planning.plan = await readPlan(options.stack, previewed, context, {
    ...options,
    unfinished: unfinishedOfBatch(context),
  });
  planning.plan.held = heldNodes(context.config);
  planning.plan.downNodes = downForLastUpdate(planning);
  const { nodes, deletions = [] } = planning.plan;
  options.log.emit({ type: 'run.planned', nodes: [...new Set([...namesOf(nodes), ...nodesLeftOut(planning.plan)])] });
  return (await finishLateJoins(options, context.state, deletions)) ? options : undefined;
}

/** VMs whose creation was interrupted are part of what the user confirms. A new plan follows their removal. */
async function removeInterruptedVms(planning: Planning): Ending {
  const { options, plan, report, interruptedVms, previewed } = planning;
  if (interruptedVms.length === 0) return undefined;
  const removed = interruptedVms.map(({ vm }) => vmText(vm));
  if (!(await options.confirm({ ...plan, removed }, report))) return stoppedBy(notConfirmed(), options.log);
  // If the state never had these VMs, their removal does not change the preview, and the node need not wait for another one.
  const digest = await updateDigest({
    ...options,
    planDigest: planning.digest,
    policyPacks: options.policyPacks ?? [],
  });
  await reconcile(options);
  options.log.noteChange();
  const isConfirmed = (next: RollPlan): boolean =>
    needsOnlyConfirmed(permissionsOf(next), permissionsOf(plan)) &&
    !needsMoreConsent(next, plan) &&
    lossesBeyond(usersLosses(lastChangesOf(next)), usersLosses(lastChangesOf(plan))).length === 0;
  const confirmIfMore: Request['confirm'] = async (next, nextReport) =>
    isConfirmed(next) || options.confirm(next, nextReport);
  return { ...options, confirm: confirmIfMore, previewed: { plan: previewed, digest, replace: options.replace } };
}

async function endIfDone({ options, context, plan, interruptedVms }: Planning): Ending {
  if (interruptedVms.length > 0) return undefined;
  const { nodes, pending, refused = [] } = plan;
  // No preview shows a node that only has to return to service.
  const lease = leaseIn(context);
  const interrupted = namesInProgress(lease).some(
    (name) => lease?.batch ?? !pending.some((node) => node.name === name),
  );
  // Changes in place wait until no node is left to replace.
  const others = pending.length > 0 ? plan.prepare : [...plan.prepare, ...plan.remaining];
  plan.components = await plannedComponents(options.stack, { ...plan, nodes: pending }, context);
  if (interrupted || nodes.length + refused.length + others.length + plan.components.length > 0) return undefined;
  if (!('unbuilt' in context.snapshot) && !kubernetesIn(context))
    return stopped(ExitCode.blocked, blockWithoutLease(options.log, context.causes, plan.manualChanges));
  warnOfCauses(options.log, context.causes, plan.manualChanges);
  const result = unlessIncomplete({ outcome: 'nothing to do', exitCode: ExitCode.ok }, options, context.config, []);
  await cleanUpAfterCrash(options, context.config, result);
  return result;
}

async function preflight(planning: Planning): Ending {
  const { options, context, inProgress, previewed, plan } = planning;
  const { unattended = false, failedReleases = [] } = options;
  const { blocked: found, report } = await findBlockers(options, plan, context);
  const waiting = plan.nodes.filter(({ name }) => !inProgress.includes(name));
  const blocked = refuseFailedReleases(failedReleases, waiting, context.config, unattended) ?? found;
  planning.report = report;
  plan.differences = report.differences ?? [];
  // A node that was interrupted in the drain for its settings must still get them with checks and a way back.
  const later = plan.nodes.filter(
    ({ name, action, forced }) =>
      forced !== undefined || (inProgress.includes(name) && ['drain', 'reboot'].includes(action)),
  );
  const remaining = previewed.remaining.filter(({ node }) => !later.some(({ name }) => name === node));
  planning.urgent =
    plan.refused?.length || planning.interruptedVms.length > 0
      ? []
      : urgentConfigurations({ remaining }, context, options);
  if (blocked === undefined) return undefined;
  const refusal = withExtent(blocked, options.log.hasChanged());
  const stillBlocked = await configureBlocked(options, context, planning.urgent, refusal);
  return stillBlocked === undefined ? planAndRun(options) : finishOnly(planning, stillBlocked, blocked);
}

/**
 * A node that is out of service must not wait for a blocker of another node: it may be the reason for that blocker. So
 * the run finishes it, and then stops.
 * @param problems the blockers and their advice, without what `blocked` says about the changes so far.
 */
async function finishOnly({ options, context, plan }: Planning, blocked: string, problems: string): Ending {
  const lease = leaseIn(context);
  // An update may have run since the plan.
  const inProgress = namesInProgress(lease, (await readState(options.stack)).halfReplacedNodes());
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

async function endIfLate(planning: Planning): Ending {
  const { options, context, inProgress } = planning;
  const { nodes } = planning.plan;
  const deadline = deadlineOf(planning);
  const hasTime = nodes.length > 0 ? deadline.fitting(nodes).length > 0 : !deadline.isOver();
  if (hasTime || inProgress.length > 0) return undefined;
  const result = outOfTime(deadline.outOfTime(nodes, false));
  await cleanUpAfterCrash(options, context.config, result.outcome === 'paused' ? result : undefined);
  return result;
}

function deadlineOf({ options: { stack, timeLimit, began, unattended }, context, report }: Planning): Deadline {
  const windows = unattended ? context.config.rollout.windows : [];
  return new Deadline({ windows, timeLimit, began }, report, clusterPorts(stack).clock);
}

/** Without this check, a misspelt node name would end as "nothing to do". */
export async function refuseWrongNodes(
  stack: Stack,
  { nodes = [], replace }: Pick<RollOptions, 'nodes' | 'replace'>,
): Promise<void> {
  const config = await stackConfig(stack);
  const known = planCluster(config).nodes.map((node) => node.name);
  const others = nodes.filter((name) => !known.includes(name));
  // The removal of a node is a change, too, and the stack file no longer has its name.
  const removed = others.length > 0 && !replace ? removedNodes(config, await readState(stack)) : [];
  const unknown = others.filter((name) => !removed.some((node) => node.name === name));
  if (unknown.length > 0)
    throw new CommandError(
      `${replace ? '--replace' : '--nodes'}: expected nodes of the stack (${known.join(', ')}), found ${unknown.join(', ')}.`,
    );
  const metal = replace?.find((name) => config.nodes[name]?.metal);
  if (metal === undefined) return;
  throw new Blocked(
    `${metal} cannot be replaced, because it has no VM. To install it again, remove it from the stack file ` +
      `and run ${proxOps('roll')}\nThen reset the machine and add it again.`,
  );
}
