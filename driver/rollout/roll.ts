import type { Stack } from '@pulumi/pulumi/automation';
import { kustomizations } from '../../config/kustomizations';
import { planCluster } from '../../config/plan';
import { connectKubernetes } from '../engine/access';
import type { Change } from '../engine/changes';
import type { HalfMade } from '../engine/halfMade';
import { clusterPorts } from '../engine/ports';
import { reconcile } from '../engine/repairs/reconcile';
import { refuseStaleState } from '../engine/repairs/staleState';
import { readState } from '../engine/state';
import type { ExpectedDuration } from '../plan/history';
import { planRoll, type PlannedNode, type RollPlan } from '../plan/plan';
import { planPorts } from '../plan/ports';
import type { PreflightReport } from '../plan/preflightReport';
import { removedNodes } from '../plan/renamedNodes';
import { isKubernetesUp, readRolloutContext, type RolloutContext } from '../plan/rolloutContext';
import { enforceChangePolicies } from '../policyCheck/enforce';
import { Blocked, CommandError, ExitCode } from '../run/exit';
import { stackConfig } from '../stack/stackFile';
import { findBlockers } from './blockers';
import { Deadline } from './deadline';
import { cleanUpAfterCrash } from './rolloutStatus';
import { refuseFailedReleases } from './failedReleases';
import { FluxSuspension } from './fluxSuspension';
import { leaseIn } from './lease';
import { copyableNodes, linkableNodes } from './linkedClones';
import { completePlan, inOrder } from './nodeOrder';
import { interruptedSettings, namesInProgress, stillRequested, takeBackInterrupted } from './nodesInProgress';
import { outOfTime, stopped, stoppedBy, type Result } from './outcome';
import { readProgress } from './progress';
import { rollOut } from './rollOut';
import { plannedComponents } from './talosManifests';
import { contextOf, type RollOptions } from './update';
import { configureBlocked, configureFirst, urgentConfigurations } from './urgentConfigurations';
import { proxOps } from '@prox-ops/operations/runtime/remedy';

/** `began`: the time limit counts from there, also if the run plans again. */
type Request = RollOptions & { began: number };

/** What a run knows for one plan. A stage that changes the cluster is the last one to use it. */
interface Planning {
  options: Request;
  context: RolloutContext;
  /** The nodes that earlier runs have left out of service. */
  inProgress: string[];
  halfMade: HalfMade[];
  digest: string;
  previewed: RollPlan;
  /** Set by `chooseMethods`: all changes, and those of this run in their order. */
  plan: RollPlan;
  nodes: PlannedNode[];
  /** Set by `preflight`. */
  estimates: Pick<PreflightReport, 'expected' | 'replicas'>;
  urgent: Change[];
}

/** What a run does next. With a request it plans again. A result ends it, unless that is `done` and more follows. */
type Agenda = (Request | Result)[];

const NOT_CONFIRMED = stopped(ExitCode.interrupted, 'Nothing was changed, because you did not confirm it.');

/** The first stage that returns an agenda is the last one for this plan. If none does, `rollOut` follows. */
const STAGES = [takeBackFirst, keepRequests, chooseMethods, removeHalfMade, endIfDone, preflight, endIfLate, confirm];

/**
 * Replaces every node that differs from the stack file, one after the other, or several workers at a time with
 * `parallel`. Nothing is changed before the user has confirmed it. Failures are logged, not thrown. @returns the exit code.
 */
export async function roll(options: RollOptions): Promise<ExitCode> {
  const started = Date.now();
  const agenda: Agenda = [{ ...options, began: clusterPorts(options.stack).clock.now() }];
  for (;;) {
    const next = agenda.shift() as Request | Result;
    if ('began' in next) agenda.unshift(...(await runStages(await readPlanning(next))));
    else if (next.outcome !== 'done' || agenda.length === 0) {
      const { outcome, exitCode, message } = next;
      options.log.emit({ type: 'run.finished', outcome, ms: Date.now() - started, exitCode, message });
      return exitCode;
    }
  }
}

/** Cleans up after a killed run, then reads the plan, the state and the cluster. */
async function readPlanning(options: Request): Promise<Planning> {
  const { stack, replace = [] } = options;
  await refuseUnknownNodes(stack, options.nodes, options.replace && '--replace');
  await refuseWithoutVm(stack, replace);
  const halfMade = await reconcile({ ...options, keepHalfMade: true }).catch(async (error: unknown) => {
    if (error instanceof Blocked) await cleanUpAfterCrash(options, await stackConfig(stack));
    throw error;
  });
  if (halfMade.length === 0) await refuseStaleState(stack);
  const digest = planPorts(stack).planDigest(stack);
  const forced = await Promise.all(replace.map(async (name) => (await readProgress(stack, name)).vm?.urn ?? []));
  const [previewed, context] = await Promise.all([
    planRoll(stack, { ...contextOf(options), acceptUsedIds: halfMade.length > 0 }, options.policyPacks, forced.flat()),
    readRolloutContext(stack),
  ]);
  const inProgress = namesInProgress(leaseIn(context), context.state.halfReplacedNodes());
  const later = { plan: previewed, nodes: [], estimates: { expected: {}, replicas: {} }, urgent: [] };
  return { options, context, inProgress, halfMade, digest, previewed, ...later };
}

async function runStages(planning: Planning): Promise<Agenda> {
  for (const stage of STAGES) {
    const agenda = await stage(planning);
    if (agenda) return agenda;
  }
  const { options, context, digest, plan, nodes, estimates, urgent } = planning;
  const { config, snapshot } = context;
  logStart(options, nodes, estimates.expected);
  await configureFirst(options, urgent);
  // Without a cluster, an interrupted run has suspended Flux already, and that is saved with etcd.
  const flux = 'unbuilt' in snapshot && { suspendFlux: [] };
  const clones = { linkable: linkableNodes(config, snapshot), copyable: copyableNodes(config, snapshot) };
  const run = { ...options, ...flux, ...clones, planDigest: digest };
  return [await rollOut(run, config, { plan, nodes, deadline: deadlineOf(planning) })];
}

/** The plan was made with the half changed node, so a new one follows. */
async function takeBackFirst({ options, context }: Planning): Promise<Agenda | undefined> {
  const { config } = context;
  const takenBack = interruptedSettings(options, leaseIn(context));
  if (takenBack.length === 0) return undefined;
  if (!(await options.confirm({ nodes: [], prepare: [], inPlace: [], takenBack }))) return [NOT_CONFIRMED];
  const flux = new FluxSuspension(await connectKubernetes(options.stack, config), options);
  try {
    // The way back may drain the node again.
    await flux.suspend(kustomizations(options.suspendFlux ?? config.rollout.suspendFlux));
    await takeBackInterrupted(options, takenBack);
    return [options];
  } catch (error) {
    return [stoppedBy(error)];
  } finally {
    await cleanUpAfterCrash(options, config);
  }
}

/** A new plan has the VMs that an interrupted `roll --replace` has asked for. */
function keepRequests({ options, context }: Planning): Agenda | undefined {
  const { replace = [] } = options;
  const requested = stillRequested(options, context).filter((name) => !replace.includes(name));
  return requested.length > 0 ? [{ ...options, replace: [...replace, ...requested] }] : undefined;
}

async function chooseMethods(planning: Planning): Promise<undefined> {
  const { options, context, previewed } = planning;
  const { stack, nodes: wanted, role, maxNodes } = options;
  planning.plan = await completePlan(stack, previewed, context, options);
  const chosen = planning.plan.nodes.filter(
    (node) => (wanted?.includes(node.name) ?? true) && (role === undefined || node.role === role),
  );
  planning.nodes = inOrder(chosen.slice(0, maxNodes), context.config, options);
}

/** Half-made VMs are part of what the user confirms. A new plan follows their removal. */
async function removeHalfMade({ options, plan, nodes, halfMade }: Planning): Promise<Agenda | undefined> {
  if (halfMade.length === 0) return undefined;
  const removed = halfMade.map(({ vm }) => `VM ${vm.vmId} (${vm.name})`);
  if (!(await options.confirm({ ...plan, nodes, removed }))) return [NOT_CONFIRMED];
  await reconcile(options);
  return [{ ...options, confirm: () => Promise.resolve(true) }];
}

async function endIfDone({ options, context, plan, nodes }: Planning): Promise<Agenda | undefined> {
  // No preview shows a node that only has to return to service.
  const lease = leaseIn(context);
  const interrupted = namesInProgress(lease).some(
    (name) => lease?.batch ?? !plan.nodes.some((node) => node.name === name),
  );
  // Changes in place wait until no node is left to replace.
  const others = plan.nodes.length > 0 ? plan.prepare : [...plan.prepare, ...plan.inPlace];
  plan.components = await plannedComponents(options.stack, plan, context);
  if (interrupted || nodes.length + others.length + plan.components.length > 0) return undefined;
  const result: Result = { outcome: 'nothing to do', exitCode: ExitCode.ok };
  await cleanUpAfterCrash(options, context.config, result);
  return [result];
}

async function preflight(planning: Planning): Promise<Agenda | undefined> {
  const { options, context, inProgress, previewed, plan, nodes } = planning;
  const { unattended = false, failedReleases = [] } = options;
  const { blocked: found, ...estimates } = await findBlockers(options, { ...plan, nodes }, context);
  const waiting = nodes.filter(({ name }) => !inProgress.includes(name));
  const blocked = refuseFailedReleases(unattended ? failedReleases : [], waiting, context.config) ?? found;
  planning.estimates = estimates;
  planning.urgent = plan.refused?.length ? [] : urgentConfigurations(previewed, context, options);
  if (blocked === undefined) return undefined;
  return finishOnly(planning, await configureBlocked(options, planning.urgent, blocked));
}

/**
 * A node that is out of service must not wait for a blocker of another node: it may be the reason for that blocker. So
 * the run finishes it, and then stops.
 */
async function finishOnly({ options, context, nodes }: Planning, blocked: string): Promise<Agenda> {
  const lease = leaseIn(context);
  // An update may have run since the plan.
  const inProgress = namesInProgress(lease, (await readState(options.stack)).halfReplacedNodes());
  const planned = [...new Set(nodes.map(({ name }) => name))];
  const unfinished = planned.filter((name) => inProgress.includes(name));
  if (unfinished.length === 0 || unfinished.length === planned.length) {
    // This run would not change them, so it cannot finish them.
    const others = inProgress.filter((name) => !planned.includes(name)).join(', ');
    if (isKubernetesUp(context)) await cleanUpAfterCrash(options, context.config);
    // The blocker of a drained host names its own way out, and `abort` is refused meanwhile.
    if (others === '' || lease?.host !== undefined) return [stopped(ExitCode.blocked, blocked)];
    const advice = `An earlier run left ${others} out of service, which may be the reason. Next: ${proxOps('abort')} && ${proxOps('roll')}`;
    return [stopped(ExitCode.blocked, `${blocked}\n${advice}`)];
  }
  const names = unfinished.join(', ');
  options.log.progress(`other nodes are blocked: this run only finishes ${names}`);
  const message = `This run has only finished ${names}, because other nodes were blocked. Next: ${proxOps('roll')}`;
  const end = stopped(ExitCode.blocked, message);
  // No one reads that advice in time. A new plan shows whether the others are still blocked.
  return [{ ...options, nodes: unfinished }, options.unattended === true ? options : end];
}

async function endIfLate(planning: Planning): Promise<Agenda | undefined> {
  const { options, context, inProgress, nodes } = planning;
  const deadline = deadlineOf(planning);
  const hasTime = nodes.length > 0 ? deadline.fitting(nodes).length > 0 : !deadline.isOver();
  if (hasTime || inProgress.length > 0) return undefined;
  const result = outOfTime(deadline.outOfTime(nodes, false));
  await cleanUpAfterCrash(options, context.config, result.outcome === 'paused' ? result : undefined);
  return [result];
}

function deadlineOf({ options: { stack, timeLimit, began, unattended }, context, estimates }: Planning): Deadline {
  const windows = unattended ? context.config.rollout.windows : [];
  return new Deadline({ windows, timeLimit, began }, estimates, clusterPorts(stack).clock);
}

async function confirm({ options, plan, nodes }: Planning): Promise<Agenda | undefined> {
  await enforceChangePolicies(options, plan, nodes);
  return (await options.confirm({ ...plan, nodes })) ? undefined : [NOT_CONFIRMED];
}

async function refuseWithoutVm(stack: Stack, replace: string[]): Promise<void> {
  const { nodes } = await stackConfig(stack);
  const name = replace.find((one) => nodes[one]?.metal);
  if (name === undefined) return;
  throw new Blocked(
    `${name} cannot be replaced, because it has no VM. Nothing was changed. To install it again, remove it from the stack file ` +
      `and run ${proxOps('roll')}\nThen reset the machine and add it again.`,
  );
}

/** Without this check, a misspelt node name would end as "nothing to do". */
export async function refuseUnknownNodes(stack: Stack, nodes: string[] = [], option = '--nodes'): Promise<void> {
  const config = await stackConfig(stack);
  const known = planCluster(config).nodes.map((node) => node.name);
  const others = nodes.filter((name) => !known.includes(name));
  // The removal of a node is a change, too, and the stack file no longer has its name.
  const removed = others.length > 0 && option === '--nodes' ? removedNodes(config, await readState(stack)) : [];
  const unknown = others.filter((name) => !removed.some((node) => node.name === name));
  if (unknown.length > 0)
    throw new CommandError(
      `${option}: expected nodes of the stack (${known.join(', ')}), found ${unknown.join(', ')}.`,
    );
}

function logStart(
  { log, runId, holder, stack, parallel, command = 'roll' }: RollOptions,
  nodes: PlannedNode[],
  expected: Record<string, ExpectedDuration>,
): void {
  const planned = nodes.map(({ name, role, from, to, kubernetes, watch }) => {
    const ms = expected[name]?.ms;
    const versions = kubernetes && { kubernetes: { from: kubernetes.from, to: kubernetes.to } };
    return { name, role, from, to, watch, ...versions, ...(ms !== undefined && { expectedMs: ms }) };
  });
  // A node may have several changes. The last one has its final release.
  const unique = [...new Map(planned.map((node) => [node.name, node])).values()];
  const atOnce = parallel !== undefined && parallel > 1 && { parallel };
  log.emit({ type: 'run.started', runId, command, stack: stack.name, holder, nodes: unique, ...atOnce });
}
