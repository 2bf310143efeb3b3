import type { Kubernetes } from '@prox-ops/operations/clients/kubernetes';
import { readUnreadyText } from '@prox-ops/operations/workloads/unready';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { parseKustomizations } from '../../../config/values/kustomizations';
import type { StackConfig } from '../../../config/schema';
import { connectKubernetes } from '../../engine/access/access';
import { isUsersChange } from '../../engine/pulumi/changes';
import { UpdateError } from '../../engine/pulumi/engine';
import { readState } from '../../engine/state/state';
import { planNextBatch } from '../../plan/batches';
import { causesOfUpgrade } from '../../plan/drift/compareNow';
import { causeLines } from '../../show/findings';
import { nodesLeftOut, type PlannedNode } from '../../plan/rollPlan';
import { changesSettings, isDrained } from '../../../config/planner/change';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { whyNotDone } from '../guards/inEffect';
import { changeBatch } from '../methods/changeBatch';
import type { Deadline } from '../common/deadline';
import { pullKubernetesImages } from '../methods/kubernetesImages';
import { isLeaseHeldByAnotherRun, tryReadLease } from '../common/lease';
import { namesInProgress, resumeNodesInProgress } from '../methods/nodesInProgress';
import { updateRecorded } from '../methods/recordAtOnce';
import { afterRollback } from '../methods/rollback';
import { afterSettings, exitCodeOf, outOfTime, stopped, stoppedBy, type Result } from '../common/outcome';
import type { FullPlan } from '../../plan/readPlan';
import { prepareFor } from '../common/prepare';
import { RolloutStatus } from '../cluster/rolloutStatus';
import { hasOutdatedComponents, updateComponents } from '../cluster/talosManifests';
import { applyUpdate, type RollOptions } from '../common/update';
import { refuseOtherProgram } from '../guards/otherProgram';
import { prepareSkip, type SkipUpdate } from '../common/lastUpdate';
import type { Continuation } from './continuation';
import { unlessIncomplete } from './incomplete';

interface Confirmed {
  plan: FullPlan;
  /** The changes of this run, in their order. */
  nodes: PlannedNode[];
  deadline: Deadline;
  continuation: Continuation;
  /** Nodes that this run does not repair, and that could not take their part of the last update. That update is left out. */
  downNodes?: string[];
}

interface Rollout extends Confirmed {
  options: RollOptions;
  kubernetes: Kubernetes;
  status: RolloutStatus;
  skipUpdate: SkipUpdate;
}

/** The stages that follow the confirmation. The first one that returns a result ends the run. */
const STAGES = [prepare, resumeNodes, changeBatches, finishRecorded, applyRemainingChanges, checkEffect, nameUnready];

/** Suspends Flux, runs the stages, and resumes Flux however they end. */
export async function rollOut(options: RollOptions, config: StackConfig, confirmed: Confirmed): Promise<Result> {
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
  const rollout = { ...confirmed, options: run, kubernetes, status, skipUpdate };
  let result: Result | undefined;
  try {
    for (const stage of STAGES) result ??= await stage(rollout);
    confirmed.continuation.end();
    return (result ??= unlessIncomplete(done(confirmed), options, config, confirmed.nodes));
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

function done({ plan: { pending }, nodes, downNodes = [] }: Confirmed): Result {
  const left = [...new Set([...nodesLeftOut({ nodes, pending }), ...downNodes])];
  const [differ, them] = left.length === 1 ? ['differs', 'it'] : ['differ', 'them'];
  const next =
    downNodes.length > 0
      ? `The remaining changes of all nodes wait for the repair of ${named(downNodes)}. Next: ${proxOps('status')}`
      : `To change ${them}: ${proxOps('roll')}`;
  const message = `${named(left)} still ${differ} from the stack file. ${next}`;
  return { outcome: 'done', exitCode: ExitCode.ok, ...(left.length > 0 && { message }) };
}

/** Creates the new release's templates and images on every host, before the first node is drained. */
async function prepare({ options, plan, nodes, continuation }: Rollout): Promise<Result | undefined> {
  try {
    await prepareFor(options, { prepare: plan.prepare, nodes }, 'roll');
    await pullKubernetesImages(options, nodes);
    return undefined;
  } catch (error) {
    if (!(error instanceof CommandError) || options.signal.aborted) throw error;
    const what = error instanceof UpdateError ? 'The templates and images could not be prepared.\n' : '';
    return stopped(
      ExitCode.blocked,
      `${what}${error.message}\nThe run has stopped before the next node. Fix the cause, then run ${continuation.command()}`,
    );
  }
}

async function resumeNodes(rollout: Rollout): Promise<Result | undefined> {
  try {
    rollout.nodes = await resumeNodesInProgress(rollout.options, rollout.plan.pending, rollout.nodes);
    return undefined;
  } catch (error) {
    return stoppedBy(error, rollout.options.log);
  }
}

async function changeBatches(rollout: Rollout): Promise<Result | undefined> {
  const { options, plan, nodes, status, deadline, continuation } = rollout;
  continuation.note(nodes);
  const allowed = new Set<PlannedNode>();
  for (let left = nodes; left.length > 0;) {
    const { nodes: next, alone } = await planNextBatch(options, left);
    const pause = await options.whyPaused?.();
    const batch = await inTime(options, next, pause === undefined ? deadline.fitting(next) : []);
    if (batch.length === 0 && pause !== undefined)
      return paused(next.map(({ name }) => name).join(', '), pause, rollout);
    if (batch.length === 0) return outOfTime(deadline.outOfTime(left, left !== nodes || plan.prepare.length > 0));
    const [first] = batch as [PlannedNode];
    if (options.signal.aborted)
      return stopped(
        ExitCode.interrupted,
        `The run stopped before ${first.name}. To continue: ${continuation.command()}`,
      );
    if (first.name === options.ownNode && isDrained(first)) return handOver(first.name, status);
    const index = nodes.length - left.length;
    const unasked = batch.find((node) => !allowed.has(node));
    if (unasked && options.whyNotNode && !(await isOutOfService(options, plan, batch))) {
      const why = await options.whyNotNode(unasked, { index: index + batch.indexOf(unasked), of: nodes.length });
      if (why !== undefined)
        return stopped(
          ExitCode.interrupted,
          `The run stopped before ${unasked.name}, because ${why}. To continue: ${continuation.command()}`,
        );
      allowed.add(unasked);
      // The answer may have taken long, so the batch, the pause and the time that is left are read again.
      continue;
    }
    allowed.clear();
    refuseOtherProgram(options, first.name, 'roll');
    if (alone !== undefined) options.log.progress(`replaced alone: ${alone}`, first.name);
    const names = batch.map(({ name }) => name).join(', ');
    await status.rolling(`${names}, ${index + 1} of ${nodes.length}`);
    await status.flux.suspendAgain();
    continuation.note(left, batch);
    const ending = await deadline.measure(batch, () =>
      changeBatch(options, batch, [index, nodes.length], options.parallel),
    );
    if (ending === 'changed') left = left.filter((node) => !batch.includes(node));
    if (ending !== 'unfinished') continuation.note(left);
    const exitCode = exitCodeOf(ending, options.signal);
    if (exitCode !== ExitCode.ok && batch.some(changesSettings))
      return stopped(exitCode, afterSettings(exitCode, names, index, 'roll'));
    if (exitCode === ExitCode.interrupted)
      return stopped(exitCode, `The run stopped without changing ${names}. To continue: ${continuation.command()}`);
    if (exitCode === ExitCode.outOfService)
      return stopped(exitCode, `The change of ${names} is not finished. ${await nextAfterFailure(rollout, batch)}`);
    if (ending === 'rolled back') return stopped(exitCode, await afterRollback(options, batch));
    if (exitCode !== ExitCode.ok) return stopped(exitCode);
    const isBack = (name: string): boolean => nodes.some((node) => node.name === name && !left.includes(node));
    options.goneNodes = plan.goneNodes?.filter((name) => !isBack(name));
  }
  return undefined;
}

/** An update of the whole stack does that, too. */
async function finishRecorded(rollout: Rollout): Promise<undefined> {
  const { options } = rollout;
  if (!options.awaitingUpdate?.size || (hasAllNodes(rollout) && needsWholeUpdate(rollout))) return;
  if (await rollout.skipUpdate(options.awaitingUpdate)) return;
  refuseOtherProgram(options, 'its last changes', 'roll');
  await updateRecorded(options);
}

function hasAllNodes({ plan, nodes, downNodes = [] }: Confirmed): boolean {
  return downNodes.length === 0 && new Set(nodes.map(({ name }) => name)).size >= plan.pending.length;
}

/** The state may have forgotten dependencies because of a removed node, or those of the user's resources on a changed one. */
function needsWholeUpdate({ plan, nodes }: Confirmed): boolean {
  const hasUsers = nodes.length > 0 && plan.changes?.some((one) => isUsersChange(one) && !one.isStateOnly) === true;
  return plan.remaining.length > 0 || hasUsers || nodes.some(({ action }) => action === 'remove');
}

/** Applies changes that replace no node, and deletes templates that are no longer used, if no node is left to change. */
async function applyRemainingChanges(rollout: Rollout): Promise<Result | undefined> {
  const { options, plan, deadline } = rollout;
  const { stack, signal } = options;
  if (!hasAllNodes(rollout)) return undefined;
  const pause = await options.whyPaused?.();
  if ((pause !== undefined || deadline.isOver()) && (plan.remaining.length > 0 || (await hasOutdatedComponents(stack))))
    return pause === undefined ? outOfTime(deadline.outOfTime([], true)) : paused('its last changes', pause, rollout);
  const message = 'prox-ops roll: apply remaining changes';
  if (needsWholeUpdate(rollout)) {
    refuseOtherProgram(options, 'its last changes', 'roll');
    await applyUpdate(options, { message, signal, deletes: plan.remaining.flatMap(({ node }) => node ?? []) });
  }
  await options.afterLastUpdate?.(options);
  const failure = await updateComponents(options);
  return failure === undefined ? undefined : stopped(signal.aborted ? ExitCode.interrupted : ExitCode.error, failure);
}

async function checkEffect({ options, plan, nodes }: Rollout): Promise<Result | undefined> {
  const why = await whyNotDone(options, { ...plan, nodes });
  return why === undefined ? undefined : stopped(ExitCode.error, why);
}

/** The health checks have passed, so this run has not taken them away. */
async function nameUnready({ options: { log }, nodes, kubernetes }: Rollout): Promise<undefined> {
  const text = nodes.length > 0 ? await readUnreadyText(kubernetes).catch(() => undefined) : undefined;
  if (text !== undefined) log.notice('workloads', `${text}.`);
}

function paused(before: string, why: string, { options, continuation }: Rollout): Result {
  const next = options.unattended === true ? '' : `\nTo continue afterwards: ${continuation.command()}`;
  return {
    outcome: 'paused',
    exitCode: ExitCode.ok,
    message: `The run stopped before ${before}, because ${why}${next}`,
  };
}

/** Whether the change of this batch brings a node back: an earlier run has left it unfinished, or its VM is gone. */
async function isOutOfService(options: RollOptions, plan: FullPlan, batch: PlannedNode[]): Promise<boolean> {
  return batch.some(({ name }) => plan.goneNodes?.includes(name)) || (await unfinishedIn(options, batch)).length > 0;
}

/** The nodes of a batch that the run has time for. One that an earlier run has left out of service cannot wait. */
async function inTime(options: RollOptions, batch: PlannedNode[], fitting: PlannedNode[]): Promise<PlannedNode[]> {
  return fitting.length > 0 ? fitting : unfinishedIn(options, batch);
}

async function unfinishedIn({ stack }: RollOptions, batch: PlannedNode[]): Promise<PlannedNode[]> {
  const inProgress = namesInProgress(await tryReadLease(stack), (await readState(stack)).halfReplacedNodes());
  return batch.filter(({ name }) => inProgress.includes(name));
}

/** The next node is the one that this driver runs on. A driver on another node has to continue. */
async function handOver(name: string, status: RolloutStatus): Promise<Result> {
  if (await status.keepDriversOff(name))
    return stopped(
      ExitCode.handedOver,
      `The run stopped before ${name}, because it runs on that node itself. To continue, run on another node: ${proxOps('roll')}`,
    );
  return stopped(
    ExitCode.blocked,
    `${name} cannot be changed, because this run is on that node, like the one before it. Give its pod ` +
      `the affinity in ${packagePath('docs/automation.md#a-run-and-its-own-node')}, or run elsewhere: ${proxOps('roll')}`,
  );
}

/** The diagnosis may fail for the same reason as the run. */
async function nextAfterFailure({ options: { stack }, continuation }: Rollout, batch: PlannedNode[]): Promise<string> {
  const isUpgrade = batch.some(({ action }) => action === 'upgrade');
  const causes = isUpgrade ? await causesOfUpgrade(stack).catch(() => []) : [];
  return causes.length > 0 ? causeLines(causes).join('\n') : `Fix the cause, then run ${continuation.command()}`;
}
