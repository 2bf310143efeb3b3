import { packagePath } from '@prox-ops/operations/runtime/packagePath';
import type { Stack } from '@pulumi/pulumi/automation';
import { kustomizations } from '../../config/kustomizations';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { planNextBatch } from '../plan/batches';
import { cleanUpAfterCrash, endRollout } from './endRollout';
import { Deadline, type OutOfTime } from './deadline';
import { connectKubernetes } from '../engine/access';
import { clusterPorts } from '../engine/ports';
import { refuseFailedReleases } from './failedReleases';
import { FluxSuspension } from './fluxSuspension';
import { UpdateError } from '../engine/engine';
import { readState, VM_TYPE } from '../engine/state';
import type { HalfMade } from '../engine/halfMade';
import { Blocked, CommandError, ExitCode } from '../run/exit';
import type { ExpectedDuration } from '../plan/history';
import { changeBatch } from './changeBatch';
import { linkableNodes } from './linkedClones';
import { pullKubernetesImages } from './kubernetesImages';
import { inOrder, withMethods } from './nodeOrder';
import { interruptedSettings, namesInProgress, resume, stillRequested, takeBackInterrupted } from './nodesInProgress';
import { afterSettings, exitCodeOf } from './outcome';
import { enforceChangePolicies } from '../policyCheck/enforce';
import { isDrained } from './ownNode';
import { isKubernetesUp, readRolloutContext, type RolloutContext } from '../plan/rolloutContext';
import { checkUnknownNodes } from './policyChecks';
import { findBlockers } from './blockers';
import { planRoll, type PlannedNode, type RollPlan } from '../plan/plan';
import { isLeaseHeldByAnotherRun, leaseIn, tryReadLease } from './lease';
import { reconcile } from '../engine/repairs/reconcile';
import { refuseStaleState } from '../engine/repairs/staleState';
import { RolloutStatus } from './rolloutStatus';
import { applyUpdate, contextOf, type RollOptions } from './update';
import type { RunEvent } from '../run/runLog';
import { settingsOf } from '../stack/settings';
import { stackConfig } from '../stack/stackFile';
import { changesSettings } from '../plan/settings';
import { hasOutdatedComponents, plannedComponents, updateComponents } from './talosManifests';
import { configureBlocked, configureFirst, urgentConfigurations } from './urgentConfigurations';
import { planPorts } from '../plan/ports';

/**
 * Replaces every node that differs from the stack file, one after the other, or several workers at a time with
 * `parallel`. Failures are logged, not thrown. @returns the exit code.
 */
export async function roll(options: RollOptions): Promise<ExitCode> {
  const started = Date.now();
  const { exitCode, outcome, message } = await run({ ...options, began: clusterPorts(options.stack).clock.now() });
  const ms = Date.now() - started;
  options.log.emit({ type: 'run.finished', outcome, ms, exitCode, message });
  return exitCode;
}

/** `began`: the time limit counts from there, also if the run plans again. */
type StartedRoll = RollOptions & { began: number };

interface Result {
  exitCode: ExitCode;
  outcome: Extract<RunEvent, { type: 'run.finished' }>['outcome'];
  message?: string;
}

/** Reconciles, plans, checks and asks. Nothing is changed before the user has confirmed the plan. */
async function run(options: StartedRoll): Promise<Result> {
  await refuseUnknownNodes(options.stack, options.nodes, options.replace && '--replace');
  const halfMade = await reconcile({ ...options, keepHalfMade: true }).catch(async (error: unknown) => {
    if (error instanceof Blocked) await cleanUpAfterCrash(options, await stackConfig(options.stack));
    throw error;
  });
  if (halfMade.length === 0) await refuseStaleState(options.stack);
  const digest = planPorts(options.stack).planDigest(options.stack);
  const [previewed, context] = await Promise.all([
    planRoll(
      options.stack,
      { ...contextOf(options), acceptUsedIds: halfMade.length > 0 },
      options.policyPacks,
      await vmsOf(options),
    ),
    readRolloutContext(options.stack),
  ]);
  const { config } = context;
  const takenBack = interruptedSettings(options, leaseIn(context));
  if (takenBack.length > 0) return takeBackFirst(options, config, takenBack);
  const requested = stillRequested(options, leaseIn(context)).filter(
    (name) => name in config.nodes && !context.state.hasUnjoinedVm(name),
  );
  if (requested.length > 0) return run({ ...options, replace: [...(options.replace ?? []), ...requested] });
  const plan = await withMethods(options.stack, previewed, config, options);
  const nodes = inOrder(chosen(plan, options), config, options);
  if (halfMade.length > 0) return removeHalfMadeFirst(options, { ...plan, nodes }, halfMade);
  // No preview shows a node that only has to return to service.
  const lease = leaseIn(context);
  const interrupted = namesInProgress(lease).some(
    (name) => lease?.batch ?? !plan.nodes.some((node) => node.name === name),
  );
  // Changes in place wait until no node is left to replace.
  const others = plan.nodes.length > 0 ? plan.prepare : [...plan.prepare, ...plan.inPlace];
  const components = await plannedComponents(options.stack, plan, context);
  if (!interrupted && nodes.length + others.length + components.length === 0) {
    await cleanUpAfterCrash(options, config, 'nothing to do');
    return { outcome: 'nothing to do', exitCode: ExitCode.ok };
  }
  const { blocked: found, ...estimates } = await findBlockers(options, { ...plan, nodes }, context);
  const inProgress = namesInProgress(lease, context.state.halfReplacedNodes());
  const { stack, timeLimit, began, unattended = false, failedReleases = [] } = options;
  const waiting = nodes.filter(({ name }) => !inProgress.includes(name));
  const blocked = refuseFailedReleases(unattended ? failedReleases : [], waiting, config) ?? found;
  const urgent = urgentConfigurations(previewed, context, options);
  if (blocked !== undefined)
    return finishOnly(options, nodes, context, await configureBlocked(options, urgent, blocked));
  const windows = unattended ? config.rollout.windows : [];
  const deadline = new Deadline({ windows, timeLimit, began }, estimates, clusterPorts(stack).clock);
  const hasTime = nodes.length > 0 ? deadline.fitting(nodes).length > 0 : !deadline.isOver();
  if (!hasTime && inProgress.length === 0) {
    const result = outOfTime(deadline.outOfTime(nodes, false));
    const isPaused = result.outcome === 'paused';
    await cleanUpAfterCrash(options, config, isPaused ? result.message : undefined, isPaused);
    return result;
  }
  await enforceChangePolicies(options, plan, nodes);
  if (!(await options.confirm({ ...plan, nodes, components }))) return stopped(ExitCode.interrupted, 'not confirmed');
  logStart(options, nodes, estimates.expected);
  await configureFirst(options, urgent);
  // Without a cluster, an interrupted run has suspended Flux already, and that is saved with etcd.
  const flux = 'unbuilt' in context.snapshot && { suspendFlux: [] };
  const linkable = linkableNodes(config, context.snapshot);
  return rollOut({ ...options, ...flux, planDigest: digest, linkable }, config, plan, nodes, deadline);
}

/** This run would not change these nodes, so it cannot finish them. */
function adviceFor(inProgress: string[]): string {
  const names = inProgress.join(', ');
  return `An earlier run left ${names} out of service, which may be the reason. Next: prox-ops abort, then prox-ops roll`;
}

/**
 * A node that is out of service must not wait for a blocker of another node: it may be the reason for that blocker. So
 * the run finishes it, and then stops.
 */
async function finishOnly(
  options: StartedRoll,
  nodes: PlannedNode[],
  context: RolloutContext,
  blocked: string,
): Promise<Result> {
  const inProgress = namesInProgress(leaseIn(context), (await readState(options.stack)).halfReplacedNodes());
  const planned = [...new Set(nodes.map(({ name }) => name))];
  const unfinished = planned.filter((name) => inProgress.includes(name));
  if (unfinished.length === 0 || unfinished.length === planned.length) {
    const others = inProgress.filter((name) => !planned.includes(name));
    if (isKubernetesUp(context)) await cleanUpAfterCrash(options, context.config);
    // The blocker of a drained host names its own way out, and `abort` is refused meanwhile.
    const needsAdvice = others.length > 0 && leaseIn(context)?.host === undefined;
    return stopped(ExitCode.blocked, needsAdvice ? `${blocked}\n${adviceFor(others)}` : blocked);
  }
  const names = unfinished.join(', ');
  options.log.progress(`other nodes are blocked: this run only finishes ${names}`);
  const result = await run({ ...options, nodes: unfinished });
  if (result.outcome !== 'done') return result;
  // No one reads the advice below in time. A new plan shows whether the others are still blocked.
  if (options.unattended === true) return run(options);
  return stopped(ExitCode.blocked, `${names} finished. Other nodes were blocked before that. Next: prox-ops roll`);
}

/** Half-made VMs are part of what the user confirms. A new plan follows their removal. */
async function removeHalfMadeFirst(options: StartedRoll, plan: RollPlan, halfMade: HalfMade[]): Promise<Result> {
  const removed = halfMade.map(({ vm }) => `VM ${vm.vmId} (${vm.name})`);
  if (!(await options.confirm({ ...plan, removed }))) return stopped(ExitCode.interrupted, 'not confirmed');
  await reconcile(options);
  return run({ ...options, confirm: () => Promise.resolve(true) });
}

/** The plan was made with the half changed node, so a new one follows. */
async function takeBackFirst(options: StartedRoll, config: StackConfig, takenBack: string[]): Promise<Result> {
  if (!(await options.confirm({ nodes: [], prepare: [], inPlace: [], takenBack })))
    return stopped(ExitCode.interrupted, 'not confirmed');
  const flux = new FluxSuspension(await connectKubernetes(options.stack, config), options);
  try {
    // The way back may drain the node again.
    await flux.suspend(kustomizations(options.suspendFlux ?? config.rollout.suspendFlux));
    await takeBackInterrupted(options, takenBack);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return stopped(error.exitCode, error.message);
  } finally {
    await cleanUpAfterCrash(options, config);
  }
  return run(options);
}

/** What a run reports to the cluster, asks of it, and has time for. */
interface InCluster {
  flux: FluxSuspension;
  status: RolloutStatus;
  deadline: Deadline;
}

/** Suspends Flux, changes the nodes, and resumes Flux however that ends. */
async function rollOut(
  options: RollOptions,
  config: StackConfig,
  plan: RollPlan,
  nodes: PlannedNode[],
  deadline: Deadline,
): Promise<Result> {
  const kubernetes = await connectKubernetes(options.stack, config);
  const flux = new FluxSuspension(kubernetes, options);
  const status = new RolloutStatus(kubernetes, options);
  await flux.suspend(kustomizations(options.suspendFlux ?? config.rollout.suspendFlux));
  await status.reportStart(nodes.length);
  let result = stopped(ExitCode.error, 'stopped by an unexpected error');
  try {
    const beforeUpdate = (): Promise<void> => flux.suspendAgain();
    result = await prepareAndChange({ ...options, beforeUpdate }, plan, nodes, { flux, status, deadline });
    return result;
  } finally {
    // Flux and the labels of nodes belong to the run that holds the lease.
    if (!(await isLeaseHeldByAnotherRun(options)))
      await endRollout(flux, status, result.exitCode, result.message ?? result.outcome, result.outcome === 'paused');
  }
}

async function prepareAndChange(
  options: RollOptions,
  plan: RollPlan,
  nodes: PlannedNode[],
  cluster: InCluster,
): Promise<Result> {
  let checked: PlannedNode[];
  try {
    await prepare(options, plan);
    checked = await checkUnknownNodes(options, nodes);
    await pullKubernetesImages(options, nodes);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    const what = error instanceof UpdateError ? 'templates and images: ' : '';
    return stopped(ExitCode.blocked, `${what}${error.message}\nNo node was changed. Fix this, then: prox-ops roll`);
  }
  try {
    checked = await resume(options, plan, checked);
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return stopped(error.exitCode, error.message);
  }
  return changeBatches(options, plan, checked, cluster);
}

function stopped(exitCode: ExitCode, message?: string): Result {
  return { outcome: 'stopped', exitCode, ...(message !== undefined && { message }) };
}

function outOfTime({ isFinal, message }: OutOfTime): Result {
  return isFinal ? stopped(ExitCode.blocked, message) : { outcome: 'paused', exitCode: ExitCode.ok, message };
}

function paused(before: string, why: string): Result {
  return { outcome: 'paused', exitCode: ExitCode.ok, message: `The run stopped before ${before}, because ${why}` };
}

/** The nodes of a batch that the run has time for. One that an earlier run has left out of service cannot wait. */
async function inTime({ stack }: RollOptions, batch: PlannedNode[], fitting: PlannedNode[]): Promise<PlannedNode[]> {
  if (fitting.length > 0) return fitting;
  const inProgress = namesInProgress(await tryReadLease(stack), (await readState(stack)).halfReplacedNodes());
  return batch.filter(({ name }) => inProgress.includes(name));
}

async function changeBatches(
  options: RollOptions,
  plan: RollPlan,
  nodes: PlannedNode[],
  { flux, status, deadline }: InCluster,
): Promise<Result> {
  for (let left = nodes; left.length > 0;) {
    const { nodes: next, alone } = await planNextBatch(options, left);
    const pause = await options.whyPaused?.();
    const batch = await inTime(options, next, pause === undefined ? deadline.fitting(next) : []);
    if (batch.length === 0 && pause !== undefined) return paused(next.map(({ name }) => name).join(', '), pause);
    if (batch.length === 0) return outOfTime(deadline.outOfTime(left, left !== nodes || plan.prepare.length > 0));
    const stop = await stopBefore(options, batch, status);
    if (stop) return stop;
    if (alone !== undefined) options.log.progress(`replaced alone: ${alone}`, batch[0]?.name);
    const names = batch.map(({ name }) => name).join(', ');
    const index = nodes.length - left.length;
    await status.reportReplacement(names, index, nodes.length);
    await flux.suspendAgain();
    const ending = await deadline.measure(batch, () =>
      changeBatch(options, batch, [index, nodes.length], options.parallel),
    );
    const exitCode = exitCodeOf(ending, options.signal);
    if (exitCode !== ExitCode.ok && batch.some(changesSettings))
      return stopped(exitCode, afterSettings(exitCode, names, index, 'roll'));
    if (exitCode === ExitCode.interrupted)
      return stopped(exitCode, `stopped at ${names}, which was not changed. To continue: prox-ops roll`);
    if (exitCode === ExitCode.outOfService)
      return stopped(exitCode, `${names}: not finished. Next: fix the cause, then: prox-ops roll`);
    if (exitCode !== ExitCode.ok) return stopped(exitCode);
    left = left.filter((node) => !batch.includes(node));
  }
  if (new Set(nodes.map(({ name }) => name)).size >= plan.nodes.length) {
    const pause = await options.whyPaused?.();
    const mustEnd = pause !== undefined || deadline.isOver();
    if (mustEnd && (plan.inPlace.length > 0 || (await hasOutdatedComponents(options.stack))))
      return pause === undefined ? outOfTime(deadline.outOfTime([], true)) : paused('its last changes', pause);
    await applyRemainingChanges(options, plan);
    const failure = await updateComponents(options);
    if (failure !== undefined) return stopped(options.signal.aborted ? ExitCode.interrupted : ExitCode.error, failure);
  }
  return { outcome: 'done', exitCode: ExitCode.ok };
}

/** The place between two batches where a run can end cleanly. @returns undefined to continue. */
async function stopBefore(
  options: RollOptions,
  batch: PlannedNode[],
  status: RolloutStatus,
): Promise<Result | undefined> {
  const [first] = batch as [PlannedNode];
  if (options.signal.aborted)
    return stopped(ExitCode.interrupted, `stopped before ${first.name}. To continue: prox-ops roll`);
  if (first.name === options.ownNode && isDrained(first)) return handOver(first.name, status);
  return undefined;
}

/** The next node is the one that this driver runs on. A driver on another node has to continue. */
async function handOver(name: string, status: RolloutStatus): Promise<Result> {
  if (await status.keepDriversOff(name))
    return stopped(
      ExitCode.handedOver,
      `stopped before ${name}, on which this run itself runs. To continue, run on another node: prox-ops roll`,
    );
  return stopped(
    ExitCode.blocked,
    `${name}: expected this run on another node, because an earlier run stopped here for the same reason. Give its pod ` +
      `the affinity in ${packagePath('docs/in-cluster.md')}, or run elsewhere: prox-ops roll`,
  );
}

/** Without this check, a misspelt node name would end as "nothing to do". */
export async function refuseUnknownNodes(stack: Stack, nodes: string[] = [], option = '--nodes'): Promise<void> {
  const known = planCluster(await stackConfig(stack)).nodes.map((node) => node.name);
  const unknown = nodes.filter((name) => !known.includes(name));
  if (unknown.length > 0)
    throw new CommandError(
      `${option}: expected nodes of the stack (${known.join(', ')}), found ${unknown.join(', ')}.`,
    );
}

/** URNs of the VMs of `options.replace`. */
async function vmsOf({ stack, replace = [] }: RollOptions): Promise<string[]> {
  if (replace.length === 0) return [];
  const state = await readState(stack);
  return replace.flatMap((name) => state.ofNode(name).flatMap(({ type, urn }) => (type === VM_TYPE ? [urn] : [])));
}

function chosen(plan: RollPlan, options: RollOptions): PlannedNode[] {
  const { nodes: wanted, role } = options;
  const nodes = plan.nodes.filter(
    (node) => (wanted?.includes(node.name) ?? true) && (role === undefined || node.role === role),
  );
  return nodes.slice(0, options.maxNodes ?? nodes.length);
}

function logStart(
  { log, runId, holder, stack, parallel, command = 'roll' }: RollOptions,
  nodes: PlannedNode[],
  expected: Record<string, ExpectedDuration>,
): void {
  const planned = nodes.map(({ name, role, from, to, kubernetes }) => {
    const ms = expected[name]?.ms;
    const versions = kubernetes && { kubernetes: { from: kubernetes.from, to: kubernetes.to } };
    return { name, role, from, to, ...versions, ...(ms !== undefined && { expectedMs: ms }) };
  });
  // A node may have several changes. The last one has its final release.
  const unique = [...new Map(planned.map((node) => [node.name, node])).values()];
  const atOnce = parallel !== undefined && parallel > 1 && { parallel };
  log.emit({ type: 'run.started', runId, command, stack: stack.name, holder, nodes: unique, ...atOnce });
}

/** Creates the new release's templates and images on every host, before the first node is drained. */
async function prepare(options: RollOptions, plan: RollPlan): Promise<void> {
  if (plan.prepare.length === 0) return;
  const started = Date.now();
  options.log.emit({ type: 'prepare.started', resources: plan.prepare.length });
  const targets = plan.prepare.map((change) => change.urn);
  const run = { onlyNodes: [] };
  await applyUpdate(options, { targets, run, message: 'prox-ops roll: prepare', signal: options.signal });
  options.log.emit({ type: 'prepare.finished', ms: Date.now() - started });
}

/**
 * Applies changes that replace no node, and deletes templates that are no longer used. It runs only when no node is
 * left to replace. Settings of only this run (`--set`) are in the state of the nodes that joined with them: this
 * update removes them.
 */
async function applyRemainingChanges(options: RollOptions, plan: RollPlan): Promise<void> {
  if (plan.inPlace.length === 0 && settingsOf(options.stack) === undefined) return;
  await applyUpdate(options, {
    run: { overrides: undefined },
    message: 'prox-ops roll: apply remaining changes',
    signal: options.signal,
  });
}
