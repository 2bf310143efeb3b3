import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { readUnreadyText } from '@prox-ops/operations/workloads/unready';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { parseKustomizations } from '../../../config/values/kustomizations';
import type { StackConfig } from '../../../config/schema';
import { connectKubernetes } from '../../engine/access/access';
import { isUsersChange } from '../../engine/pulumi/changes';
import { UpdateError } from '../../engine/pulumi/engine';
import { hasLeftOnlyLeftovers } from '../../plan/deletions';
import type { Comparison } from '../../plan/drift/compare';
import { nodesLeftOut, type PlannedNode } from '../../plan/rollPlan';
import { Blocked, ExitCode } from '../../run/exit';
import { unlessUnapplied, whyNotDone } from '../guards/inEffect';
import { isLeaseHeldByAnotherRun } from '../common/lease';
import { resumeNodesInProgress } from '../methods/nodesInProgress';
import { updateRecorded } from '../methods/recordInState';
import { outOfTime, stopped, stoppedBy, type Result } from '../common/outcome';
import { prepareFor } from '../common/prepare';
import { Preparation } from './preparation';
import { RolloutStatus } from '../cluster/rolloutStatus';
import { hasOutdatedComponents, updateComponents } from '../cluster/talosManifests';
import { applyUpdate, type RollOptions } from '../common/update';
import { refuseOtherProgram } from '../guards/otherProgram';
import { prepareSkip, type SkipUpdate } from '../common/lastUpdate';
import { type NodeRollout, paused, rollNodes, stoppedByPreparation } from './rollNodes';
import { recordOf } from '../../run/record';
import { heldNodes } from '../../../config/releases/held';
import { isSameRelease } from '../../../config/releases/slots';
import { rolledBackText } from '../../plan/failedReleases';
import { heldLines } from '../../plan/heldNodes';

interface Rollout extends NodeRollout {
  kubernetes: Kubernetes;
  skipUpdate: SkipUpdate;
  /** The machines after the last change. */
  after?: Comparison;
}

/** The stages that follow the confirmation. The first one that returns a result ends the run. */
const STAGES = [
  resumeNodes,
  rollNodes,
  finishPreparation,
  finishRecorded,
  applyRemainingChanges,
  checkEffect,
  nameUnready,
];

/** Suspends Flux, runs the stages, and resumes Flux however they end. */
export async function rollOut(
  options: RollOptions,
  config: StackConfig,
  confirmed: Pick<Rollout, 'plan' | 'nodes' | 'deadline' | 'continuation' | 'inProgress'>,
): Promise<Result> {
  const skipUpdate = await prepareSkip(options, confirmed.plan.changes);
  const kubernetes = await connectKubernetes(options.stack, config);
  const status = new RolloutStatus(kubernetes, options);
  await status.flux.suspend(parseKustomizations(options.suspendFlux ?? config.rollout.suspendFlux));
  await status.rolling(`${counted(confirmed.nodes.length, 'node')} to go`);
  const run: RollOptions = {
    ...options,
    goneNodes: confirmed.plan.goneNodes,
    beforeUpdate: () => status.flux.suspendAgain(),
    awaitingUpdate: new Map(),
  };
  const preparation = new Preparation(run, config, confirmed.plan);
  const rollout: Rollout = { ...confirmed, options: run, kubernetes, status, skipUpdate, preparation };
  let result: Result | undefined;
  try {
    for (const stage of STAGES) result ??= await stage(rollout);
    confirmed.continuation.end();
    result ??= unlessUnapplied(
      unlessIncomplete(done(rollout), options, config, confirmed.nodes),
      (rollout.after ?? rollout.plan).manualChanges,
    );
    return result;
  } catch (error) {
    if (!(error instanceof Blocked)) throw error;
    return (result = stoppedBy(error, options.log));
  } finally {
    const cause = options.signal.aborted ? 'on request' : 'by an unexpected error';
    // Flux and the labels of nodes belong to the run that holds the lease.
    if (!(await isLeaseHeldByAnotherRun(options)))
      await status.end(result ?? stopped(ExitCode.error, `stopped ${cause}`));
  }
}

function done({ options, plan: { downNodes = [] } }: Rollout): Result {
  const left = [...new Set([...recordOf(options.log.events).remaining, ...downNodes])];
  const [differ, them] = left.length === 1 ? ['differs', 'it'] : ['differ', 'them'];
  const next =
    downNodes.length > 0
      ? `The remaining changes of all nodes wait for the repair of ${named(downNodes)}. Next: ${proxOps('status')}`
      : `To change ${them}: ${proxOps('roll')}`;
  const message = `${named(left)} still ${differ} from the stack file. ${next}`;
  return { outcome: 'done', exitCode: ExitCode.ok, ...(left.length > 0 && { message }) };
}

async function resumeNodes(rollout: Rollout): Promise<Result | undefined> {
  const { options, plan, nodes, preparation, inProgress } = rollout;
  try {
    await prepareFor(options, { prepare: [], nodes }, 'roll');
    // The members of a batch that have no VM get theirs when it is resumed.
    const withoutVm = plan.pending.filter(({ name, action }) => action === 'finish' && inProgress.includes(name));
    const failure =
      inProgress.length > 1 && (await stoppedByPreparation(rollout, await preparation.onlyFor(withoutVm)));
    if (failure) return failure;
    rollout.nodes = await resumeNodesInProgress(options, plan.pending, nodes, (node) => preparation.lacks(node));
    return undefined;
  } catch (error) {
    return stoppedBy(error, options.log);
  }
}

async function finishPreparation(rollout: Rollout): Promise<Result | undefined> {
  return stoppedByPreparation(rollout, await rollout.preparation.finish());
}

/** An update of the whole stack does that, too. */
async function finishRecorded(rollout: Rollout): Promise<undefined> {
  const { options, plan } = rollout;
  if (options.onlyRestores) return;
  if (!options.awaitingUpdate?.size || (nodesLeftOut(plan).length === 0 && needsWholeUpdate(rollout))) return;
  if (await rollout.skipUpdate(options.awaitingUpdate)) return;
  refuseOtherProgram(options, 'its last changes', 'roll');
  await updateRecorded(options);
}

/** The state may have forgotten dependencies because of a removed node, or those of the user's resources on a changed one. */
function needsWholeUpdate({ plan, nodes }: Rollout): boolean {
  const hasUsers = nodes.length > 0 && plan.changes?.some((one) => isUsersChange(one) && !one.isStateOnly) === true;
  return plan.remaining.length > 0 || hasUsers || nodes.some(({ action }) => action === 'remove');
}

/** Applies changes that replace no node, and deletes templates that are no longer used, if no node is left to change. */
async function applyRemainingChanges(rollout: Rollout): Promise<Result | undefined> {
  const { options, plan, deadline } = rollout;
  const { stack, signal } = options;
  if (nodesLeftOut(plan).length > 0 || options.onlyRestores) return undefined;
  const pause = await options.whyPaused?.();
  if ((pause !== undefined || deadline.isOver()) && (plan.remaining.length > 0 || (await hasOutdatedComponents(stack))))
    return pause === undefined ? outOfTime(deadline.outOfTime([], true)) : paused('its last changes', pause, rollout);
  const message = 'prox-ops roll: apply remaining changes';
  if (needsWholeUpdate(rollout)) {
    refuseOtherProgram(options, 'its last changes', 'roll');
    const deletes = plan.remaining.flatMap(({ node }) => node ?? []);
    await applyUpdate(options, { message, signal, deletes }).catch((error: unknown) => {
      // The plan has warned of that template.
      if (!(error instanceof UpdateError && hasLeftOnlyLeftovers(plan, error.message))) throw error;
    });
  }
  await options.afterLastUpdate?.(options);
  const failure = await updateComponents(options);
  return failure === undefined ? undefined : stopped(signal.aborted ? ExitCode.interrupted : ExitCode.error, failure);
}

async function checkEffect(rollout: Rollout): Promise<Result | undefined> {
  const { options, plan, nodes } = rollout;
  const why = await whyNotDone(options, { ...plan, nodes }, (found) => (rollout.after = found));
  return why === undefined ? undefined : stopped(ExitCode.error, why);
}

/** The health checks have passed, so this run has not taken them away. */
async function nameUnready({ options: { log }, nodes, kubernetes }: Rollout): Promise<undefined> {
  const text = nodes.length > 0 ? await readUnreadyText(kubernetes).catch(() => undefined) : undefined;
  if (text !== undefined) log.notice('workloads', `${text}.`);
}

/**
 * The result of a run without a failure, if it leaves a node of its selection on an older release. An owner may want that. But
 * if a rollback is the reason, the release has not arrived, and a job that is tried again must not succeed.
 * @param changed a node that the run has repaired or changed on its older release fails nothing.
 */
export function unlessIncomplete(
  result: Result,
  { nodes, role, failedReleases = [] }: Pick<RollOptions, 'nodes' | 'role' | 'failedReleases'>,
  config: StackConfig,
  changed: PlannedNode[],
): Result {
  const held = heldNodes(config).filter(
    (name) => (nodes?.includes(name) ?? true) && [undefined, config.nodes[name]?.role].includes(role),
  );
  if (held.length === 0) return result;
  const untouched = held.filter((name) => !changed.some((node) => node.name === name));
  const active = config.releases[config.releases.active];
  const failed = failedReleases.filter((one) => untouched.includes(one.node) && isSameRelease(one, active));
  return {
    outcome: 'incomplete',
    exitCode: failed.length > 0 ? ExitCode.blocked : ExitCode.ok,
    message: [...failed.map(rolledBackText), ...heldLines(held), result.message].filter(Boolean).join('\n'),
  };
}
