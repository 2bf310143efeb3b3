import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { returnToService, type Ending, type ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import { decideRecovery } from '@prox-ops/operations/procedure/recovery';
import { undoOf } from '@prox-ops/operations/methods/settings/revert';
import { named } from '@prox-ops/operations/runtime/words';
import { StepError } from '@prox-ops/operations/runtime/findings/refusal';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { readState } from '../../engine/state/state';
import type { PlannedNode } from '../../plan/rollPlan';
import { type RolloutContext, siteIn } from '../../plan/rolloutContext';
import { CommandError, ExitCode, failAs, messageOf } from '../../run/exit';
import { stackConfig } from '../../stack/stackFile';
import { replacementMethods } from './changeBatch';
import { cleanUpAfterCrash } from '../cluster/rolloutStatus';
import { namesInProgress } from '../common/namesInProgress';
import { isOtherRunActive, leaseIn, readLease, tryReadLease, type Asker } from '../common/lease';
import { Restorable, removedNode } from './restorable';
import { exitCodeOf, type Result } from '../common/outcome';
import { isBeingReplaced, nodeStage, type NodeStage, type Stage } from '../node/stage';
import { runningNode } from '../node/runningNode';
import { type Basis, type Run, type Session, startRun, withBatch } from '../common/run';
import { toRestore } from '../../plan/permissions';
import { lacksVm, withoutSystemDisk } from '@prox-ops/operations/diagnosis/facts';
import type { ReadableStack } from '../../engine/state/directRead';
import { changesSettings } from '@prox-ops/operations/runtime/contract/nodeChange';

/**
 * Restores every node that is out of service, or only `node`. Call `reconcile` first.
 * @throws CommandError when a node cannot be restored, after all others were.
 */
export async function abortRollout(session: Session, node?: string): Promise<void> {
  const { stack, log } = session;
  if (node !== undefined) await removedNode(stack, node);
  const state = await readState(stack);
  const halfReplaced = state.halfReplacedNodes();
  // A half-replaced control plane may be why the API does not answer. A cluster without nodes has no lease.
  const mayLackApi = halfReplaced.length > 0 || state.joinedNodes().length === 0;
  const lease = await (mayLackApi ? tryReadLease : readLease)(stack);
  const names = node === undefined ? namesInProgress(lease, halfReplaced) : [node];
  if (names.length === 0) log.progress('nothing to abort: no node is out of service');
  const run = startRun(session, toRestore(names));
  const methods = names.map((name) => new Restorable(inBatchOf(lease, name, run), name));
  const { ending, problems } = await recover(session, methods, 'abort');
  const result: Result = { outcome: 'done', exitCode: ExitCode.ok, message: 'aborted' };
  // Flux is resumed also if a node stays out of service, as after a rollout.
  await cleanUpAfterCrash(session, await stackConfig(stack), ending === 'unfinished' ? undefined : result);
  if (ending === 'unfinished') throw await unfinished(session, problems);
}

/** What this lease has out of service, and what the state has half replaced now. */
export async function readNamesInProgress(stack: ReadableStack, lease: RolloutLease | undefined): Promise<string[]> {
  return namesInProgress(lease, (await readState(stack)).halfReplacedNodes());
}

/**
 * Only one node or batch may be out of service, so a rollout begins with what earlier runs have left.
 * @param nodes of this run. @param hasToWait whether a change needs a template that does not exist yet.
 * @returns them in the order in which they continue. @throws CommandError when none can.
 */
export async function resumeNodesInProgress(
  run: Run,
  pending: PlannedNode[],
  nodes: PlannedNode[],
  hasToWait: (change: PlannedNode) => boolean = () => false,
): Promise<PlannedNode[]> {
  const lease = await tryReadLease(run.stack);
  const batch = lease?.batch ? namesInProgress(lease) : [];
  const finished = batch.length > 0 ? await resumeBatch(run, lease, pending) : [];
  const state = await readState(run.stack);
  const first: PlannedNode[] = [];
  for (const name of namesInProgress(lease, state.halfReplacedNodes()))
    if (!batch.includes(name)) first.push(...(await resumeNode(run, nodeStage(state, lease, name), nodes, hasToWait)));
  const others = nodes.filter((node) => !first.includes(node));
  return [
    ...first,
    ...others.map((node) => (finished.includes(node.name) ? { ...node, action: 'finish' as const } : node)),
  ];
}

/** Returns a node to service first, unless the run continues its change or must finish it. @returns the changes that must come first. */
async function resumeNode(
  run: Run,
  found: NodeStage,
  nodes: PlannedNode[],
  hasToWait: (change: PlannedNode) => boolean,
): Promise<PlannedNode[]> {
  const { stack, log } = run;
  const { name } = found;
  // A node may be in the list several times. Only its first change of release moves, with the settings before it.
  const changes = nodes.filter((one) => one.name === name);
  const change = changes.find((one) => !changesSettings(one));
  const method = new Restorable(run, name);
  const untilChange = change ? changes.slice(0, changes.indexOf(change) + 1) : [];
  const waitsDrained = found.stage === 'leaving' && change?.name === nodes[0]?.name && change && hasToWait(change);
  const plan = waitsDrained ? 'other change' : await planResume(run, method, found, change, nodes[0]);
  if (plan === 'continue') return untilChange;
  if (decideRecovery(name, { ...(await method.inspect()), cause: 'resume' }).action !== 'restore') return untilChange;

  const why = plan === 'correct configuration' ? ' with an old machine configuration' : '';
  log.reconciled(`${name} was left in progress${why}: returning it to service`);
  try {
    // Fails at once if its machine is off.
    if (!isBeingReplaced(found)) await runningNode(stack, name);
    await method.restore();
  } catch (error) {
    // A second node must not leave while this one is down.
    if (plan !== 'other change') throw await unfinished(run, [stillOut(name, messageOf(error)), noOther()]);
    log.progress(messageOf(error), name);
  }
  return plan === 'other change' || plan === 'start over' ? untilChange : [];
}

/**
 * What a run does with a node that it finds out of service. In all cases but the first, the node returns to service first.
 * - continue: it is removed, or its interrupted change is the next one. It would only be drained again.
 * - correct configuration: with the one that it has, the cluster may never be healthy enough to continue.
 * - other change: that comes first, also if the node cannot return, because a new VM may repair it. The same holds for its
 *   interrupted replacement, if that must wait for a template.
 * - start over: its interrupted change comes first, and begins again.
 * - only return: its change comes later, or never.
 */
type ResumePlan = 'continue' | 'correct configuration' | 'other change' | 'start over' | 'only return';

/** Also starts a VM that the node keeps. @param change that of the node in this run. @param first that of any node. */
async function planResume(
  run: Run,
  method: Restorable,
  found: NodeStage,
  change: PlannedNode | undefined,
  first: PlannedNode | undefined,
): Promise<ResumePlan> {
  const { name, stage } = found;
  if (!(name in (await stackConfig(run.stack)).nodes)) return 'continue';

  if (isBeingReplaced(found)) {
    // A replacement continues only if the run begins with it.
    if (name !== first?.name) return 'only return';
    const mayWait = change?.action === 'replace' && !AFTER_LAST_CHECK.includes(stage);
    return mayWait && (await method.hasOldConfiguration(found)) ? 'correct configuration' : 'continue';
  }

  // Only the lease has the node, so it was changed in place. If it now gets a new VM, the old one may be off on purpose.
  if (change && change.action !== 'upgrade' && change.action !== 'kubernetes') return 'other change';
  if (!isOtherRunActive(run, await tryReadLease(run.stack)))
    await method.startKeptVm().catch(failAs([StepError], ExitCode.outOfService, (why) => stillOut(name, why)));
  if (!change) return 'only return';
  return (await method.needsOwnDefault(change)) ? 'start over' : 'continue';
}

/** From its last check until its next VM is Ready, a node cannot serve as it is. */
const AFTER_LAST_CHECK: Stage[] = ['pastLastCheck', 'vmGone', 'vmForgotten', 'unjoined'];

/** Nodes that an interrupted run has left without the new VM that they need: `--replace` has asked for it, or the old one is gone. */
export function stillRequested(run: Asker, context: RolloutContext): string[] {
  const lease = leaseIn(context);
  const left = isOtherRunActive(run, lease) ? [] : (lease?.inProgress ?? []);
  const { config, state } = context;
  const diskless = withoutSystemDisk(context.machines?.facts);
  const isGone = (name: string): boolean => {
    const node = nodeStage(state, lease, name).joined?.node;
    return (
      state.hasVm(name) &&
      node !== undefined &&
      !node.metal &&
      (lacksVm(siteIn(context), node) || diskless.includes(name))
    );
  };
  const requested = left.filter(({ node, wantsNewVm }) => wantsNewVm === true || isGone(node));
  const names = new Set([...requested.map(({ node }) => node), ...state.halfReplacedNodes().filter(isGone)]);
  return [...names].filter((name) => name in config.nodes && nodeStage(state, lease, name).stage !== 'unjoined');
}

/** The members of an interrupted batch that cannot return to service on their old VMs. */
export function unfinishedOfBatch(context: RolloutContext): string[] {
  const lease = leaseIn(context);
  return (lease?.batch ? namesInProgress(lease) : []).filter((name) =>
    AFTER_LAST_CHECK.includes(nodeStage(context.state, lease, name).stage),
  );
}

/** Nodes whose change of settings an earlier run has left unfinished. */
export function interruptedSettings(asker: Asker, lease: RolloutLease | undefined): string[] {
  return isOtherRunActive(asker, lease) ? [] : (lease?.inProgress ?? []).filter(undoOf).map(({ node }) => node);
}

/**
 * What worked before such a change is no longer known, so no health gate could judge it. It is reverted, and then begun
 * again. @throws CommandError if a node stays in progress.
 */
export async function revertInterrupted(session: Session, names: string[], basis: Basis): Promise<void> {
  session.log.reconciled(`a change of the settings of ${names.join(', ')} was interrupted: reverting it first`);
  session.log.noteChange();
  const methods = names.map((name) => new Restorable(startRun(session, toRestore([name]), basis), name));
  const { ending, problems } = await recover(session, methods, 'resume');
  if (ending === 'unfinished') throw await unfinished(session, [...problems, noOther()]);
}

function noOther(): string {
  return `No other node was changed. Fix the cause, then run ${proxOps('roll')}`;
}

/** All of its nodes return before one of them can leave again. @returns those that have their new VM. */
async function resumeBatch(run: Run, lease: RolloutLease | undefined, pending: PlannedNode[]): Promise<string[]> {
  const names = namesInProgress(lease);
  if (isOtherRunActive(run, lease))
    throw new CommandError(`${lease?.holder} is replacing these nodes now: ${names.join(', ')}`, exitCodeOf('locked'));
  run.log.reconciled(`an interrupted run left ${names.join(', ')} out of service: returning them to service`);
  const methods = names.flatMap((name) => {
    const node = pending.find((one) => one.name === name);
    const member = inBatchOf(lease, name, run);
    return node ? replacementMethods(member, [node]) : new Restorable(member, name);
  });
  const { ending, problems, changed } = await recover(run, methods, 'resume');
  if (problems.length === 0) return changed;
  const text =
    ending === 'unfinished' ? [...problems, noOther()].join('\n') : `Not all of ${named(names)} were replaced.`;
  throw new CommandError(text, exitCodeOf(ending));
}

async function recover(
  { log }: Session,
  methods: ChangeMethod[],
  cause: 'resume' | 'abort',
): Promise<{ ending: Ending; problems: string[]; changed: string[] }> {
  const problems: string[] = [];
  const changed: string[] = [];
  const began = Date.now();
  const ended = (name: string, ending: Ending, message = ''): void => {
    // After a resume, the node's change follows and ends it.
    if (cause === 'abort' && ending !== 'changed')
      log.emit({ type: 'node.finished', node: name, outcome: ending, ms: Date.now() - began });
    if (ending === 'unfinished') problems.push(stillOut(name, message));
    if (ending === 'changed') changed.push(name);
  };
  const ending = await returnToService(methods, { ended, report: (text, name) => log.progress(text, name) }, cause);
  return { ending, problems, changed };
}

function inBatchOf(lease: RolloutLease | undefined, name: string, run: Run): Run {
  return lease?.batch && namesInProgress(lease).includes(name) ? withBatch(run, { together: lease.batch }) : run;
}

async function unfinished(session: Session, lines: string[]): Promise<CommandError> {
  const isLocked = isOtherRunActive(session, await tryReadLease(session.stack));
  return new CommandError(lines.join('\n'), exitCodeOf(isLocked ? 'locked' : 'unfinished'));
}

function stillOut(name: string, why: string): string {
  return `${name} is still out of service. ${why}`;
}
