import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { planNextBatch } from '../../plan/batches';
import { causesOfUnfinished } from '../../plan/drift/compareNow';
import type { Plan, PlannedNode } from '../../plan/rollPlan';
import { ExitCode } from '../../run/exit';
import { failureIn, recordOf } from '../../run/record';
import { causeLines } from '../../show/findings';
import type { RolloutStatus } from '../cluster/rolloutStatus';
import type { Deadline } from '../common/deadline';
import { tryReadLease } from '../common/lease';
import { afterSettings, outOfTime, stopped, stoppedBy, type Result } from '../common/outcome';
import type { Caller, Request } from '../common/request';
import { type Run, withBatch } from '../common/run';
import { changeBatch } from '../methods/changeBatch';
import { readNamesInProgress, resumeNodesInProgress } from '../methods/nodesInProgress';
import { afterRollback } from '../methods/rollback';
import type { Continuation } from './continuation';
import type { Preparation } from './preparation';
import { changeInOrder, toContinue } from './loop';
import { changesSettings, isDrained } from '@prox-ops/operations/runtime/contract/nodeChange';

export interface NodeRollout {
  run: Run;
  request: Request;
  caller: Caller;
  plan: Plan;
  /** The changes of this run, in their order. */
  nodes: PlannedNode[];
  deadline: Deadline;
  continuation: Continuation;
  status: RolloutStatus;
  preparation: Preparation;
  /** The nodes that earlier runs have left out of service. */
  inProgress: string[];
}

/** What `roll` adds to the loop: batches, pauses, time limits, and the checks of a script. */
export function rollNodes(rollout: NodeRollout): Promise<Result | undefined> {
  const { run, request, caller, nodes, status, deadline, continuation } = rollout;
  const unchecked: PlannedNode[] = [];
  return changeInOrder(run, {
    again: 'roll',
    changes: nodes,
    continuation,
    nextBatch: (left) => nextBatch(rollout, left),
    change: async (batch, index) => {
      await status.rolling(`${listOf(batch)}, ${index + 1} of ${nodes.length}`);
      await status.flux.suspendAgain();
      const nextNode = batch.length > 1 ? undefined : nodes[index + 1]?.name;
      const change = (): Promise<unknown> =>
        changeBatch(withBatch(run, { nextNode }), batch, [index, nodes.length], request.parallel);
      await deadline.measure(batch, change);
    },
    afterBatch: async (batch, left) => {
      const isBack = (name: string): boolean => nodes.some((node) => node.name === name && !left.includes(node));
      run.progress.goneNodes = run.progress.goneNodes.filter((name) => !isBack(name));
      unchecked.push(...batch);
      // The script's check would fail, and keep the next node from coming back. So it waits for that node.
      if (!caller.whyStopAfterNode || (await isOutOfService(run, left.slice(0, 1)))) return undefined;
      return askAfter(rollout, unchecked.splice(0));
    },
    advice: (batch, exitCode, index) => adviceAfter(rollout, batch, exitCode, index),
  });
}

/** The end of a run whose preparation has failed for this cause. It first returns every node to service that can do without. */
export async function stoppedByPreparation(
  { run, continuation, inProgress }: NodeRollout,
  cause: string | undefined,
): Promise<Result | undefined> {
  if (cause === undefined) return undefined;
  const { stack, log, signal } = run;
  if (signal.aborted)
    return stopped(ExitCode.interrupted, `The run stopped before the next node. ${toContinue(run, 'roll')}`);
  const next = `The run has stopped before the next node. Fix the cause, then run ${continuation.command()}`;
  if (inProgress.length === 0) return stopped(ExitCode.blocked, `${cause}\n${next}`);
  await resumeNodesInProgress(run, [], []).catch((error: unknown) => log.progress(stoppedBy(error, log).message ?? ''));
  const out = await readNamesInProgress(stack, await tryReadLease(stack));
  if (out.length === 0) return stopped(ExitCode.blocked, `${cause}\n${next}`);
  const still = `${named(out)} ${out.length === 1 ? 'is' : 'are'} still out of service.`;
  return stopped(ExitCode.outOfService, `${cause}\n${still} ${next}`);
}

/** Prepares what the next node needs. @returns the changes that may go together with it, or why none may. */
async function prepareNext(rollout: NodeRollout, left: PlannedNode[]): Promise<PlannedNode[] | Result> {
  const { run, preparation, inProgress } = rollout;
  const unfinished = inProgress.length > 0 ? await unfinishedIn(run, left) : [];
  const inService = left.findIndex((node) => !unfinished.includes(node) && !run.progress.goneNodes.includes(node.name));
  if (inService === 0) return (await stoppedByPreparation(rollout, await preparation.beforeNode(left))) ?? left;
  const out = inService === -1 ? left : left.slice(0, inService);
  const failure = await stoppedByPreparation(rollout, await preparation.onlyFor(out));
  return failure ?? (left.some((node) => preparation.lacks(node)) ? out : left);
}

/** The nodes that may change now, or why none may. */
async function nextBatch(rollout: NodeRollout, left: PlannedNode[]): Promise<PlannedNode[] | Result> {
  const { run, request, caller, plan, nodes, status, deadline } = rollout;
  const prepared = await prepareNext(rollout, left);
  if (!Array.isArray(prepared)) return prepared;
  const allowed = new Set<PlannedNode>();
  // An answer of the script may take long. So after each, the batch, the pause and the time that is left are read again.
  for (;;) {
    const { nodes: next, alone } = await planNextBatch(run.stack, request, prepared);
    const pause = await caller.whyPaused();
    const fitting = pause === undefined ? deadline.fitting(next) : [];
    // A node that an earlier run has left out of service cannot wait.
    const batch = fitting.length > 0 ? fitting : await unfinishedIn(run, next);
    const [first] = batch;
    if (!first && pause !== undefined) return paused(listOf(next), pause, rollout);
    if (!first) return outOfTime(deadline.outOfTime(left, left !== nodes || plan.prepare.length > 0));
    if (run.signal.aborted) return batch;
    if (first.name === request.ownNode && isDrained(first)) return handOver(first.name, status);
    const unasked = batch.find((node) => !allowed.has(node));
    if (!unasked || !caller.whyNotNode || (await isOutOfService(run, batch))) {
      if (alone !== undefined) run.log.progress(`replaced alone: ${alone}`, first.name);
      return batch;
    }
    const index = nodes.length - left.length + batch.indexOf(unasked);
    const why = await caller.whyNotNode(unasked, { index, of: nodes.length });
    if (why !== undefined) return stoppedByScript(run, `before ${unasked.name}`, why);
    allowed.add(unasked);
  }
}

async function askAfter({ run, caller, nodes }: NodeRollout, changed: PlannedNode[]): Promise<Result | undefined> {
  for (const node of changed) {
    const why = await caller.whyStopAfterNode?.(node, { index: nodes.indexOf(node), of: nodes.length });
    if (why !== undefined) return stoppedByScript(run, `after ${node.name}`, why);
  }
  return undefined;
}

function stoppedByScript(run: Run, when: string, why: string): Result {
  return stopped(ExitCode.interrupted, `The run stopped ${when}, because ${why}. ${toContinue(run, 'roll')}`);
}

export function paused(before: string, why: string, { request, continuation }: NodeRollout): Result {
  const next = request.unattended ? '' : `\nTo continue afterwards: ${continuation.command()}`;
  const message = `The run stopped before ${before}, because ${why}${next}`;
  return { outcome: 'paused', exitCode: ExitCode.ok, message };
}

/** Whether the change of this batch brings a node back: an earlier run has left it unfinished, or its VM is gone. */
async function isOutOfService(run: Run, batch: PlannedNode[]): Promise<boolean> {
  return batch.some(({ name }) => run.progress.goneNodes.includes(name)) || (await unfinishedIn(run, batch)).length > 0;
}

async function unfinishedIn({ stack }: Run, batch: PlannedNode[]): Promise<PlannedNode[]> {
  const inProgress = await readNamesInProgress(stack, await tryReadLease(stack));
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

async function adviceAfter(
  { run, continuation }: NodeRollout,
  batch: PlannedNode[],
  exitCode: ExitCode,
  index: number,
): Promise<string | undefined> {
  const record = recordOf(run.log.events);
  // Others of the batch may have got their change.
  const names = listOf(batch.filter(({ name }) => record.remaining.includes(name)));
  if (batch.some(changesSettings)) return afterSettings(exitCode, names, index, 'roll');
  if (exitCode === ExitCode.interrupted) return `The run stopped without changing ${names}. ${toContinue(run, 'roll')}`;
  if (failureIn(record) === 'rolled back') return afterRollback(run, batch);
  if (exitCode !== ExitCode.outOfService) return undefined;
  const isUpgrade = batch.some(({ action }) => action === 'upgrade');
  const hasGoneBack = run.log.events.some(({ type }) => type === 'rollback.started');
  // The diagnosis may fail for the same reason as the run.
  const causes = isUpgrade || hasGoneBack ? await causesOfUnfinished(run.stack).catch(() => []) : [];
  const next = causes.length > 0 ? causeLines(causes).join('\n') : `Fix the cause, then run ${continuation.command()}`;
  return `The change of ${names} is not finished. ${next}`;
}

function listOf(batch: PlannedNode[]): string {
  return batch.map(({ name }) => name).join(', ');
}
