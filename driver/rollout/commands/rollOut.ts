import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { readUnreadyText } from '@prox-ops/operations/workloads/unready';
import { counted, named, withNext } from '@prox-ops/operations/runtime/words';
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
import type { Digests, Run } from '../common/run';
import { applyUpdate } from '../common/update';
import { refuseOtherProgram } from '../guards/otherProgram';
import { prepareSkip, type SkipUpdate } from '../common/lastUpdate';
import { type NodeRollout, paused, rollNodes, stoppedByPreparation } from './rollNodes';
import { recordOf } from '../../run/record';
import { heldNodes } from '../../../config/releases/held';
import { isSameRelease } from '../../../config/releases/slots';
import { rolledBackText } from '../../plan/failedReleases';
import { heldLines } from '../../plan/heldNodes';
import { namesOf } from '../../show/planView';
import { configureFirst } from '../cluster/urgentConfigurations';
import { type Attempt, type ConfirmedPass, type End, exit, onlyRestores } from './attempt';
import { ALL_NODES, Continuation } from './continuation';

interface Rollout extends NodeRollout {
  onlyRestores: boolean;
  digests: Digests;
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

/** The last phase of `roll`. */
export async function rollOut(pass: ConfirmedPass): Promise<End> {
  const { attempt, context, plan, urgent, run } = pass;
  // After a part, the whole rollout is the one to continue.
  const selection = attempt.scope === 'whole' ? attempt.request : ALL_NODES;
  const continuation = new Continuation(run.stack, selection, namesOf(plan.nodes), context.config);
  try {
    await configureFirst(run, urgent);
    return exit(await runStages(await beginRollout(pass, continuation), context.config));
  } finally {
    continuation.end();
  }
}

/** Suspends Flux. */
async function beginRollout(pass: ConfirmedPass, continuation: Continuation): Promise<Rollout> {
  const { attempt, context, plan, digests, deadline, inProgress } = pass;
  const [{ request, caller }, { config, snapshot }] = [attempt, context];
  const skipUpdate = await prepareSkip({ ...pass.run, ...digests }, plan.changes);
  const kubernetes = await connectKubernetes(pass.run.stack, config);
  const status = new RolloutStatus(kubernetes, pass.run);
  // Without a cluster, an interrupted run has suspended Flux already, and that is saved with etcd.
  const suspended = 'unbuilt' in snapshot ? [] : (request.suspendFlux ?? config.rollout.suspendFlux);
  await status.flux.suspend(parseKustomizations(suspended));
  await status.rolling(`${counted(plan.nodes.length, 'node')} to go`);
  const run: Run = { ...pass.run, beforeUpdate: () => status.flux.suspendAgain() };
  run.progress.goneNodes = plan.goneNodes;
  return {
    run,
    request,
    caller,
    plan,
    nodes: plan.nodes,
    onlyRestores: onlyRestores(attempt),
    digests,
    deadline,
    inProgress,
    continuation,
    kubernetes,
    status,
    skipUpdate,
    preparation: new Preparation(run, config, plan),
  };
}

/** Resumes Flux however they end. */
async function runStages(rollout: Rollout, config: StackConfig): Promise<Result> {
  const { run, plan, status, continuation } = rollout;
  let result: Result | undefined;
  try {
    for (const stage of STAGES) result ??= await stage(rollout);
    continuation.end();
    result ??= unlessUnapplied(
      unlessIncomplete(done(rollout), rollout, config, plan.nodes),
      (rollout.after ?? plan).manualChanges,
    );
    return result;
  } catch (error) {
    if (!(error instanceof Blocked)) throw error;
    return (result = stoppedBy(error, run.log));
  } finally {
    const cause = run.signal.aborted ? 'on request' : 'by an unexpected error';
    // Flux and the labels of nodes belong to the run that holds the lease.
    if (!(await isLeaseHeldByAnotherRun(run))) await status.end(result ?? stopped(ExitCode.error, `stopped ${cause}`));
  }
}

function done({ run, plan: { downNodes } }: Rollout): Result {
  const left = [...new Set([...recordOf(run.log.events).remaining, ...downNodes])];
  const [differ, them] = left.length === 1 ? ['differs', 'it'] : ['differ', 'them'];
  const next =
    downNodes.length > 0
      ? withNext(
          `The remaining changes of all nodes wait for the repair of ${named(downNodes)}.`,
          proxOps('status'),
          ' ',
        )
      : `To change ${them}: ${proxOps('roll')}`;
  const message = `${named(left)} still ${differ} from the stack file. ${next}`;
  return { outcome: 'done', exitCode: ExitCode.ok, ...(left.length > 0 && { message }) };
}

async function resumeNodes(rollout: Rollout): Promise<Result | undefined> {
  const { run, plan, nodes, preparation, inProgress } = rollout;
  try {
    await prepareFor(run, { prepare: [], nodes }, 'roll');
    // The members of a batch that have no VM get theirs when it is resumed.
    const withoutVm = plan.pending.filter(({ name, action }) => action === 'finish' && inProgress.includes(name));
    const failure =
      inProgress.length > 1 && (await stoppedByPreparation(rollout, await preparation.onlyFor(withoutVm)));
    if (failure) return failure;
    rollout.nodes = await resumeNodesInProgress(run, plan.pending, nodes, (node) => preparation.lacks(node));
    return undefined;
  } catch (error) {
    return stoppedBy(error, run.log);
  }
}

async function finishPreparation(rollout: Rollout): Promise<Result | undefined> {
  return stoppedByPreparation(rollout, await rollout.preparation.finish());
}

/** An update of the whole stack does that, too. */
async function finishRecorded(rollout: Rollout): Promise<undefined> {
  const { run, plan } = rollout;
  if (rollout.onlyRestores) return;
  const { awaitingUpdate } = run.progress;
  if (awaitingUpdate.size === 0 || (nodesLeftOut(plan).length === 0 && needsWholeUpdate(rollout))) return;
  if (await rollout.skipUpdate(awaitingUpdate)) return;
  refuseOtherProgram(run, 'its last changes', 'roll');
  await updateRecorded(run);
}

/** The state may have forgotten dependencies because of a removed node, or those of the user's resources on a changed one. */
function needsWholeUpdate({ plan, nodes }: Rollout): boolean {
  const hasUsers = nodes.length > 0 && plan.changes.some((one) => isUsersChange(one) && !one.isStateOnly);
  return plan.remaining.length > 0 || hasUsers || nodes.some(({ action }) => action === 'remove');
}

/** Applies changes that replace no node, and deletes templates that are no longer used, if no node is left to change. */
async function applyRemainingChanges(rollout: Rollout): Promise<Result | undefined> {
  const { run, caller, plan, deadline } = rollout;
  const { stack, signal } = run;
  if (nodesLeftOut(plan).length > 0 || rollout.onlyRestores) return undefined;
  const pause = await caller.whyPaused();
  if ((pause !== undefined || deadline.isOver()) && (plan.remaining.length > 0 || (await hasOutdatedComponents(stack))))
    return pause === undefined ? outOfTime(deadline.outOfTime([], true)) : paused('its last changes', pause, rollout);
  const message = 'prox-ops roll: apply remaining changes';
  if (needsWholeUpdate(rollout)) {
    refuseOtherProgram(run, 'its last changes', 'roll');
    const deletes = plan.remaining.flatMap(({ node }) => node ?? []);
    await applyUpdate(run, { message, signal, deletes }).catch((error: unknown) => {
      // The plan has warned of that template.
      if (!(error instanceof UpdateError && hasLeftOnlyLeftovers(plan, error.findings))) throw error;
    });
  }
  await caller.afterLastUpdate(rollout.digests);
  const failure = await updateComponents(run);
  return failure === undefined ? undefined : stopped(signal.aborted ? ExitCode.interrupted : ExitCode.error, failure);
}

async function checkEffect(rollout: Rollout): Promise<Result | undefined> {
  const { run, plan, nodes } = rollout;
  const why = await whyNotDone(run, { ...plan, nodes }, (found) => (rollout.after = found));
  return why === undefined ? undefined : stopped(ExitCode.error, why);
}

/** The health checks have passed, so this run has not taken them away. */
async function nameUnready({ run: { log }, nodes, kubernetes }: Rollout): Promise<undefined> {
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
  { request: { nodes, role }, caller: { failedReleases } }: Pick<Attempt, 'request' | 'caller'>,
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
