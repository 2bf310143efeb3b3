import type { ResourceChange } from '../../engine/pulumi/changes';
import { clusterPorts } from '../../engine/access/ports';
import { remainingInRun, nodesLeftOut } from '../../plan/rollPlan';
import type { PreflightReport } from '../../plan/preflightReport';
import { kubernetesIn } from '../../plan/rolloutContext';
import { enforceChangePolicies } from '../../policyCheck/enforce';
import { ExitCode, notConfirmed, withExtent } from '../../run/exit';
import { findBlockers } from '../guards/blockers';
import { unlessUnapplied } from '../guards/inEffect';
import { Deadline } from '../common/deadline';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { refuseFailedReleases } from '../../plan/failedReleases';
import { leaseIn } from '../common/lease';
import { copyableNodes, linkableNodes } from '../methods/diskCopies';
import type { FullPlan } from '../../plan/readPlan';
import { outOfTime, stopped, stoppedBy, type Result } from '../common/outcome';
import { Continuation } from './continuation';
import { confirmRun, type Proposal } from './frame';
import { unlessIncomplete, rollOut } from './rollOut';
import { planAsRoll } from './previewAsRoll';
import { plannedComponents } from '../cluster/talosManifests';
import type { RollOptions } from '../common/update';
import { configureBlocked, configureFirst, urgentConfigurations } from '../cluster/urgentConfigurations';
import { combinePermissions, permissionsOf, toRestore } from '../../plan/permissions';
import { namesOf } from '../../show/planView';
import { finishLateJoins } from '../common/lateJoins';
import { usersLosses } from '../../engine/state/usersResources';
import { blockWithoutLease, warnOfCauses } from '../guards/causes';
import {
  finishBeforeAdoption,
  finishDespite,
  finishOnly,
  removeInterruptedVms,
  revertSettings,
  withDueTemplates,
} from './leftovers';
import { readPass, type Next, type Pass, type Request } from './rollPass';
import { namesInProgress } from '../common/namesInProgress';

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

/** One plan, from the preview to the last update. Whatever changes the cluster before the confirmation ends this plan. */
async function planAndRun(request: Request): Promise<Next> {
  const read = await readPass(request).catch((error: unknown) => finishDespite(request, error));
  if (!('context' in read)) return read;
  const afterLeftovers = (await revertSettings(read)) ?? finishBeforeAdoption(read);
  if (afterLeftovers) return afterLeftovers;

  const whole = await planAsRoll(read.options.stack, read.previewed, read.context, read.options).catch(
    (error: unknown) => finishDespite(request, error),
  );
  if (!('prepare' in whole)) return whole;
  return runIfReady(...withDueTemplates(read, whole));
}

async function runIfReady(pass: Pass, plan: FullPlan): Promise<Next> {
  const { options, context } = pass;
  options.log.emit({ type: 'run.planned', nodes: [...new Set([...namesOf(plan.nodes), ...nodesLeftOut(plan)])] });
  // A node that turns out to have joined is planned again, like any other.
  if (await finishLateJoins(options, context.state, plan.deletions ?? [])) return options;
  const nothingToDo = await endIfDone(pass, plan);
  if (nothingToDo) return nothingToDo;

  const { report, blocked } = await preflight(pass, plan);
  const urgent = urgentIn(pass, plan);
  if (blocked !== undefined) {
    const refusal = withExtent(blocked, options.log.hasChanged());
    const stillBlocked = await configureBlocked(options, context, urgent, refusal);
    return stillBlocked === undefined ? options : finishOnly(pass, plan, stillBlocked, blocked);
  }
  if (pass.interruptedVms.length > 0) return removeInterruptedVms(pass, plan, report);
  const deadline = deadlineOf(pass, report);
  const tooLate = await endIfLate(pass, plan, deadline);
  if (tooLate) return tooLate;

  const part = await enforceChangePolicies(options, { ...plan, nodes: plan.pending }, plan.nodes).catch(
    (error: unknown) => finishDespite(options, error),
  );
  if (part) return part;
  const confirmed = await confirmRun(options, proposalOf(pass, plan, report));
  if (!confirmed) return stoppedBy(notConfirmed(), options.log);
  return runPlan({ ...pass, options: confirmed }, plan, urgent, deadline);
}

async function endIfDone({ options, context, interruptedVms }: Pass, plan: FullPlan): Promise<Result | undefined> {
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
  const ofNodes = unlessIncomplete({ outcome: 'nothing to do', exitCode: ExitCode.ok }, options, context.config, []);
  const result = unlessUnapplied(ofNodes, plan.manualChanges);
  await cleanUpAfterCrash(options, context.config, result);
  return result;
}

async function preflight(
  { options, context, inProgress }: Pass,
  plan: FullPlan,
): Promise<{ report: PreflightReport; blocked: string | undefined }> {
  const { unattended = false, failedReleases = [] } = options;
  const { blocked: found, report } = await findBlockers(options, plan, context);
  const waiting = plan.nodes.filter(({ name }) => !inProgress.includes(name));
  const blocked = refuseFailedReleases(failedReleases, waiting, context.config, unattended) ?? found;
  plan.differences = report.differences ?? [];
  return { report, blocked };
}

/** The machine configurations that are applied before the first node, and also if the rollout is blocked. */
function urgentIn({ options, context, inProgress, interruptedVms, previewed }: Pass, plan: FullPlan): ResourceChange[] {
  if (plan.refused?.length || interruptedVms.length > 0 || options.onlyRestores) return [];
  // A node that was interrupted in the drain for its settings must still get them with checks and a way back.
  const later = plan.nodes.filter(
    ({ name, action, forced }) =>
      forced !== undefined || (inProgress.includes(name) && ['drain', 'reboot'].includes(action)),
  );
  const remaining = previewed.remaining.filter(({ node }) => !later.some(({ name }) => name === node));
  return urgentConfigurations({ remaining }, context, options);
}

async function endIfLate(
  { options, context, inProgress }: Pass,
  { nodes }: FullPlan,
  deadline: Deadline,
): Promise<Result | undefined> {
  const hasTime = nodes.length > 0 ? deadline.fitting(nodes).length > 0 : !deadline.isOver();
  if (hasTime || inProgress.length > 0) return undefined;
  const result = outOfTime(deadline.outOfTime(nodes, false));
  await cleanUpAfterCrash(options, context.config, result.outcome === 'paused' ? result : undefined);
  return result;
}

function deadlineOf(
  { options: { stack, timeLimit, began, unattended }, context }: Pass,
  report: PreflightReport,
): Deadline {
  const windows = unattended ? context.config.rollout.windows : [];
  return new Deadline({ windows, timeLimit, began }, report, clusterPorts(stack).clock);
}

function proposalOf({ options, inProgress }: Pass, plan: FullPlan, report: PreflightReport): Proposal {
  return {
    command: 'roll',
    changes: plan.nodes.map((node) => ({ ...node, expectedMs: report.expected[node.name]?.ms })),
    // Every run first returns what earlier runs have left out of service.
    permissions: combinePermissions(permissionsOf(plan), toRestore(inProgress)),
    deletions: plan.deletions,
    usersLosses: usersLosses(remainingInRun(plan)),
    inProgress,
    parallel: options.parallel,
    confirm: () => options.confirm(plan, report),
  };
}

async function runPlan(
  { options, context, digest, inProgress }: Pass,
  plan: FullPlan,
  urgent: ResourceChange[],
  deadline: Deadline,
): Promise<Result> {
  const { config, snapshot } = context;
  // Without a cluster, an interrupted run has suspended Flux already, and that is saved with etcd.
  const flux = 'unbuilt' in snapshot && { suspendFlux: [] };
  const clones = { linkable: linkableNodes(config, snapshot), copyable: copyableNodes(config, snapshot) };
  // Without the digest, our policies judge each update. The preview of a run that only restores may have had none.
  const run = { ...options, ...flux, ...clones, ...(!options.onlyRestores && { planDigest: digest }) };
  // After a part, the wider run is the one to continue.
  const selection = options.afterPart ? { stack: options.stack } : options;
  const continuation = new Continuation(selection, namesOf(plan.nodes), config);
  try {
    await configureFirst(options, urgent);
    return await rollOut(run, config, { plan, nodes: plan.nodes, continuation, deadline, inProgress });
  } finally {
    continuation.end();
  }
}
