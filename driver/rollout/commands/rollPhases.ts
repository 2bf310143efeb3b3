import type { ResourceChange } from '../../engine/pulumi/changes';
import { clusterPorts } from '../../engine/access/ports';
import { EMPTY_PLAN, remainingInRun, nodesLeftOut } from '../../plan/rollPlan';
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
import { outOfTime, stopped, stoppedBy } from '../common/outcome';
import { confirmRun } from './frame';
import { unlessIncomplete } from './rollOut';
import { planAsRoll } from './previewAsRoll';
import { plannedComponents } from '../cluster/talosManifests';
import { startRun } from '../common/run';
import { configureBlocked, urgentConfigurations } from '../cluster/urgentConfigurations';
import { combinePermissions, permissionsOf, toRestore } from '../../plan/permissions';
import { namesOf } from '../../show/planView';
import { usersLosses } from '../../engine/state/usersResources';
import { blockWithoutLease, warnOfCauses } from '../guards/causes';
import { withDueTemplates } from './leftovers';
import { finishDespite, finishOnly } from './parts';
import { readPass } from './rollPass';
import { namesInProgress } from '../common/namesInProgress';
import {
  type Attempt,
  type CheckedPass,
  type ConfirmedPass,
  type End,
  exit,
  isConfirmed,
  onlyRestores,
  type Pass,
  planAgain,
  type PlannedPass,
} from './attempt';
import { growBlocked } from './urgentGrowth';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';

// The phases of `roll` up to its confirmation, in their order. Those that deal with an earlier run are in leftovers.ts and parts.ts.

export function read(attempt: Attempt): Promise<Pass | End> {
  return readPass(attempt).catch((error: unknown) => finishDespite(attempt, error));
}

export async function makePlan(pass: Pass): Promise<PlannedPass | End> {
  const { attempt, previewed, context } = pass;
  const { session, request } = attempt;
  const whole = await planAsRoll(session.stack, previewed, context, request).catch((error: unknown) =>
    finishDespite(attempt, error),
  );
  if ('next' in whole) return whole;
  const planned = withDueTemplates({ ...pass, plan: whole });
  const { plan } = planned;
  session.log.emit({ type: 'run.planned', nodes: [...new Set([...namesOf(plan.nodes), ...nodesLeftOut(plan)])] });
  return planned;
}

export async function endIfDone(pass: PlannedPass): Promise<PlannedPass | End> {
  const { attempt, context, interruptedVms, plan } = pass;
  if (interruptedVms.length > 0) return pass;
  const { session } = attempt;
  const { nodes, pending, refused = [] } = plan;
  // No preview shows a node that only has to return to service.
  const lease = leaseIn(context);
  const interrupted = namesInProgress(lease).some(
    (name) => lease?.batch ?? !pending.some((node) => node.name === name),
  );
  // Changes in place wait until no node is left to replace.
  const others = pending.length > 0 ? plan.prepare : [...plan.prepare, ...plan.remaining];
  const components = await plannedComponents(session.stack, { ...plan, nodes: pending }, context);
  if (interrupted || nodes.length + refused.length + others.length + components.length > 0)
    return { ...pass, plan: { ...plan, components } };
  if (!('unbuilt' in context.snapshot) && !kubernetesIn(context))
    return exit(stopped(ExitCode.blocked, blockWithoutLease(session.log, context.causes, plan.manualChanges)));
  warnOfCauses(session.log, context.causes, plan.manualChanges);
  const ofNodes = unlessIncomplete({ outcome: 'nothing to do', exitCode: ExitCode.ok }, attempt, context.config, []);
  const result = unlessUnapplied(ofNodes, plan.manualChanges);
  await cleanUpAfterCrash(session, context.config, result);
  return exit(result);
}

export async function preflight(given: PlannedPass): Promise<CheckedPass | End> {
  const { attempt, context, inProgress } = given;
  const { session, request, caller, began } = attempt;
  const { blocked: found, report } = await findBlockers(session, given.plan, context);
  const pass = { ...given, plan: { ...given.plan, differences: report.differences ?? [] } };
  const waiting = pass.plan.nodes.filter(({ name }) => !inProgress.includes(name));
  const blocked = refuseFailedReleases(caller.failedReleases, waiting, context.config, request.unattended) ?? found;
  const urgent = urgentIn(pass);
  if (blocked !== undefined) return endBlocked(pass, urgent, blocked, report.blockers);
  const limits = { windows: request.unattended ? context.config.rollout.windows : [], timeLimit: request.timeLimit };
  const deadline = new Deadline({ ...limits, began }, report, clusterPorts(session.stack).clock);
  return { ...pass, report, urgent, deadline };
}

/** The machine configurations that are applied before the first node, and also if the rollout is blocked. */
function urgentIn({ attempt, context, inProgress, interruptedVms, previewed, plan }: PlannedPass): ResourceChange[] {
  if (plan.refused.length > 0 || interruptedVms.length > 0 || onlyRestores(attempt)) return [];
  // A node that was interrupted in the drain for its settings must still get them with checks and a way back.
  const later = plan.nodes.filter(
    ({ name, action, forced }) =>
      forced !== undefined || (inProgress.includes(name) && ['drain', 'reboot'].includes(action)),
  );
  const remaining = previewed.remaining.filter(({ node }) => !later.some(({ name }) => name === node));
  return urgentConfigurations({ remaining }, context, attempt.session, attempt.request);
}

/** Does what may cure the blockers: larger VMs, the urgent configurations, and then the nodes that are out of service. */
async function endBlocked(
  pass: PlannedPass,
  urgent: ResourceChange[],
  problems: string,
  blockers: Finding[],
): Promise<End> {
  const { attempt, context, basis } = pass;
  const { session } = attempt;
  const grown = await growBlocked(pass, blockers);
  if (grown) return grown;
  const refusal = withExtent(problems, session.log.hasChanged());
  const mayConfigure = urgent.length > 0 && (await isConfirmed(attempt, { ...EMPTY_PLAN, remaining: urgent }));
  const blocked = mayConfigure
    ? await configureBlocked(startRun(session, {}, basis), context, urgent, refusal)
    : refusal;
  return blocked === undefined ? planAgain(attempt) : finishOnly(pass, blocked, problems);
}

export async function endIfLate(pass: CheckedPass): Promise<CheckedPass | End> {
  const { attempt, context, inProgress, plan, deadline } = pass;
  const hasTime = plan.nodes.length > 0 ? deadline.fitting(plan.nodes).length > 0 : !deadline.isOver();
  if (hasTime || inProgress.length > 0) return pass;
  const result = outOfTime(deadline.outOfTime(plan.nodes, false));
  await cleanUpAfterCrash(attempt.session, context.config, result.outcome === 'paused' ? result : undefined);
  return exit(result);
}

export function enforcePolicies(pass: CheckedPass): Promise<CheckedPass | End> {
  const { attempt, plan } = pass;
  return enforceChangePolicies(attempt.session, { ...plan, nodes: plan.pending }, plan.nodes).then(
    () => pass,
    (error: unknown) => finishDespite(attempt, error),
  );
}

export async function confirm(pass: CheckedPass): Promise<ConfirmedPass | End> {
  const { attempt, context, inProgress, basis, plan, report } = pass;
  const run = await confirmRun(attempt.session, {
    command: 'roll',
    changes: plan.nodes.map((node) => ({ ...node, expectedMs: report.expected[node.name]?.ms })),
    // Every run first returns what earlier runs have left out of service.
    permissions: combinePermissions(permissionsOf(plan), toRestore(inProgress)),
    basis,
    deletions: plan.deletions,
    usersLosses: usersLosses(remainingInRun(plan)),
    inProgress,
    parallel: attempt.request.parallel,
    confirm: () => isConfirmed(attempt, plan, report),
  });
  if (!run) return exit(stoppedBy(notConfirmed(), attempt.session.log));
  const { config, snapshot } = context;
  const clones = { linkable: linkableNodes(config, snapshot), copyable: copyableNodes(config, snapshot) };
  return { ...pass, run: { ...run, clones } };
}
