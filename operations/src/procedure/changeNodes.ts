import { messageOf } from '../runtime/errors.js';
import { StepError } from '../runtime/findings/refusal.js';
import {
  decideRecovery,
  notRolledBack,
  decideRollback,
  type RecoveryDecision,
  type RecoveryFacts,
  type ChangeProgress,
  type RollbackFacts,
} from './recovery.js';
import { ended, withNext } from '../runtime/words.js';
import type { NewFailure } from '../node/ownFault.js';

/** One way to change one node. It throws when something fails, and makes no decision about what follows. */
export interface ChangeMethod {
  readonly name: string;
  /** Whether `restore` also undoes `change`, so that the node is restored after any failure. */
  readonly isReversible?: boolean;
  /** Whether `restore` leaves the machine running, so that its logs stay. */
  readonly keepsLogs?: boolean;
  /** Only if the batch has several nodes: takes the lease and checks that the node may leave. `leave` then skips that. */
  check?(): Promise<void>;
  /** Only if the batch has several nodes: keeps new pods off the node. */
  cordon?(): Promise<void>;
  /** Takes the lease, and the node out of service. May return early after Ctrl-C. */
  leave?(): Promise<void>;
  /** Changes its machine, at the same time as the others of its batch. */
  change?(): Promise<void>;
  /** Returns the changed node to service, and releases the lease. */
  join(): Promise<void>;
  /** The same for a node whose machine is unchanged. */
  restore(): Promise<void>;
  /** Follows `join`, and writes a change in place to the state. Until then, the state has the way back. */
  record?: () => Promise<void>;
  inspect(): Promise<ChangeProgress>;
  /** Changes nothing. Absent if there is no previous release. */
  planRollback?: (failed: ChangeProgress['failed'], error: unknown) => Promise<Rollback>;
}

export interface Rollback extends RollbackFacts {
  /** The obstacle also stops the command `rollback`, so the advice leaves that out. */
  isImpossible?: boolean;
  /** Runs the procedure again, with the previous release. It cannot be called without the evidence. */
  run: (why: string, evidence: NewFailure) => Promise<Ending>;
}

/** A batch ends with the first of these that one of its nodes has. */
const WORST_FIRST = ['unfinished', 'restored', 'rolled back', 'locked', 'refused', 'changed'] as const;
export type Ending = (typeof WORST_FIRST)[number];

/** The run that the procedure belongs to. */
export interface Run {
  /** Ctrl-C. It never leaves a node half changed. */
  signal?: AbortSignal | undefined;
  started?: (node: string) => void;
  ended: (node: string, ending: Ending, message: string | undefined, error: unknown) => void;
  report: (message: string, node: string) => void;
  /**
   * Shows what the systems report about a failed node, before its recovery changes that. It must not throw.
   * @returns a function that saves its logs.
   */
  showSigns?: (node: string) => Promise<() => void>;
  /** Whether another run is the reason for a refusal. */
  isLocked?: (error: unknown) => Promise<boolean>;
}

export const STOPPED = 'The change was stopped on request.';

/**
 * All nodes of a batch finish one stage before the next begins. Otherwise, a pod could move to another node of the batch and
 * be evicted twice. LINSTOR could also keep its volume's tie breaker there, so that the two nodes could not be down together.
 */
const BATCH_STAGES = ['check', 'cordon', 'leave'] as const;
const FAILED_TO = {
  check: 'did not pass its first check',
  cordon: 'could not be cordoned',
  leave: 'could not be drained',
};

/** A node that has begun to leave, and has not ended yet. */
interface Attempt {
  method: ChangeMethod;
  /** Why it does not simply continue. Undefined while all goes well. */
  cause?: RecoveryFacts['cause'];
  error?: unknown;
}

/** The same, with what `decideRecovery` says about it. */
interface Decided extends Attempt, RecoveryDecision {
  progress?: ChangeProgress;
}

/** Changes a batch of nodes, which is usually one. Failures are reported, not thrown. */
export async function changeNodes(batch: ChangeMethod[], run: Run): Promise<Ending> {
  return (await takeOutOfService(batch, run)) ?? returnToService(batch, run);
}

/**
 * The first half. Nodes are drained one after the other, so that budgets and storage are checked for each.
 * @returns undefined if all machines are changed. The lease then names the nodes until `returnToService`.
 */
export async function takeOutOfService(batch: ChangeMethod[], run: Run): Promise<Ending | undefined> {
  const begun = new Map<ChangeMethod, Attempt>();
  for (const stage of batch.length > 1 ? BATCH_STAGES : (['leave'] as const))
    for (const method of batch) {
      if (!begun.has(method)) run.started?.(method.name);
      const node = await attempt(method, () => method[stage]?.());
      begun.set(method, node);
      if (!node.cause && !run.signal?.aborted) continue;
      // A node that has not failed itself is stopped with the others.
      const why = node.cause ? `${method.name} of the same batch ${FAILED_TO[stage]}.` : STOPPED;
      const stopped = [...begun.values()].map((one): Attempt =>
        one.cause ? one : { ...one, cause: 'stop', error: why },
      );
      return conclude(stopped, run);
    }
  const changed = await Promise.all(batch.map((method) => attempt(method, () => method.change?.())));
  return changed.some(({ cause }) => cause) ? conclude(changed, run) : undefined;
}

/** The second half. It may run in a later process. @param cause if it is not known how far the first half has come. */
export function returnToService(batch: ChangeMethod[], run: Run, cause?: 'resume' | 'abort'): Promise<Ending> {
  return conclude(
    batch.map((method) => ({ method, ...(cause && { cause }) })),
    run,
  );
}

/** Restores unchanged nodes, lets changed ones join, then holds or rolls back those that have failed. */
async function conclude(nodes: Attempt[], run: Run): Promise<Ending> {
  const decided: Decided[] = [];
  for (const node of nodes) decided.push(await decide(node, run));
  const due = (...actions: Decided['action'][]): Decided[] => decided.filter(({ action }) => actions.includes(action));
  const endings: Ending[] = [];

  for (const node of due('refuse'))
    endings.push(end(node, (await run.isLocked?.(node.error)) ? 'locked' : 'refused', run));
  for (const node of due('restore').reverse()) endings.push(await restore(node, run));

  const failed = due('hold', 'roll back');
  for (const node of due('finish')) {
    const failure = await finish(node, run);
    if (!failure) endings.push(end({ method: node.method }, 'changed', run));
    else if (failure.action === 'restore') endings.push(await restore(failure, run));
    else failed.push(failure);
  }

  const othersOut = failed.length > 1 || endings.includes('unfinished');
  for (const node of failed) endings.push(await rollBackOrHold(node, othersOut, run));
  return WORST_FIRST.find((ending) => endings.includes(ending)) ?? 'changed';
}

/** Asks the method how far the change has come, and `decideRecovery` what follows. */
async function decide(node: Attempt, { signal }: Run): Promise<Decided> {
  const { method, cause } = node;
  if (cause === undefined) return { method, action: 'finish' };
  // Ctrl-C makes an update fail, which says nothing about the node. It does not interrupt a join.
  const known =
    cause === 'failure' && signal?.aborted ? { cause: 'stop' as const, error: STOPPED } : { ...node, cause };
  try {
    const progress = await method.inspect();
    const facts = { ...progress, cause: known.cause, isReversible: method.isReversible };
    return { method, ...known, progress, ...decideRecovery(method.name, facts) };
  } catch (error) {
    // What cannot be decided counts as unsafe.
    return { ...node, action: 'hold', reason: messageOf(error) };
  }
}

/** Returns a node to service as it was. */
async function restore(node: Decided, run: Run): Promise<Ending> {
  const { method, cause, progress } = node;
  const hasFailed = cause === 'failure' || cause === 'failed join';
  const saveLogs = hasFailed && progress?.machine === 'changed' ? await run.showSigns?.(method.name) : undefined;
  if (method.keepsLogs !== true) saveLogs?.();
  run.report('returning the node to service', method.name);
  const restoring = await attempt(method, () => method.restore());
  if (!restoring.cause) return end(node, 'restored', run);
  if (!saveLogs) await run.showSigns?.(method.name);
  // The steps do not know that the node has kept its release.
  const trouble = stoppedStep(restoring.error)?.with({ next: 'resume', or: undefined }) ?? restoring.error;
  return end(node, 'unfinished', run, `The node could not be returned to service. ${messageOf(trouble)}`);
}

/** Lets a changed node join. @returns undefined if it has, and otherwise what follows its failure. */
async function finish({ method, error, reason }: Decided, run: Run): Promise<Decided | undefined> {
  if (error !== undefined && reason !== undefined)
    run.report(`${ended(reasonOf(error))} This node is finished first. ${reason}`, method.name);
  const joining = await attempt(method, () => method.join().then(method.record));
  return joining.cause && decide({ ...joining, cause: 'failed join' }, run);
}

/** Comes last, because a rollback needs the other nodes of the batch. */
async function rollBackOrHold(node: Decided, othersOut: boolean, run: Run): Promise<Ending> {
  const { method, error, action, reason, progress } = node;
  const { name, planRollback } = method;
  const hold = (why: string): Ending => {
    run.report(notRolledBack(why), name);
    return 'unfinished';
  };
  const saveLogs = await run.showSigns?.(name);
  if (!planRollback) return end({ method, error: withoutRollbackAdvice(error) }, 'unfinished', run, reason);
  if (action === 'hold') return end(node, 'unfinished', run, reason);

  const rollback = await planRollback(progress?.failed, error).catch(messageOf);
  const isImpossible = typeof rollback !== 'string' && rollback.isImpossible;
  end({ method, error: isImpossible ? withoutRollbackAdvice(error) : error }, 'unfinished', run);
  if (typeof rollback === 'string') return hold(rollback);
  const failure = decideRollback(name, rollback, othersOut);
  if (typeof failure === 'string') return hold(failure);
  try {
    saveLogs?.();
    const ending = await rollback.run(reasonOf(error), failure);
    if (ending === 'refused' || ending === 'locked') return hold('The rollback could not start.');
    return ending === 'changed' ? 'rolled back' : ending;
  } catch (trouble) {
    return hold(messageOf(trouble));
  }
}

/** Reports to the run how a node has ended. @param more follows the text of its error. */
function end({ method, error }: Attempt, ending: Ending, run: Run, more?: string): Ending {
  const why = error === undefined ? undefined : (ending === 'restored' ? afterRestore : messageOf)(error);
  run.ended(method.name, ending, [why, more].filter(Boolean).join('\n') || undefined, error);
  return ending;
}

async function attempt(method: ChangeMethod, act: () => Promise<void> | undefined): Promise<Attempt> {
  try {
    await act();
    return { method };
  } catch (error) {
    return { method, cause: 'failure', error };
  }
}

/** The error of a step, whether it ran in this process or in an update of the engine. */
function stoppedStep(error: unknown): StepError | undefined {
  return error instanceof StepError ? error : (error as { stopped?: StepError } | undefined)?.stopped;
}

/** A step does not know whether the node has a previous release, or is being rolled back already. */
function withoutRollbackAdvice(error: unknown): unknown {
  const stopped = stoppedStep(error);
  return stopped?.refusal.afterwards?.or === 'roll back' ? stopped.with({ or: undefined }) : error;
}

/** Without state and remedy, which the recovery makes outdated. */
function reasonOf(error: unknown): string {
  return stoppedStep(error)?.reason ?? messageOf(error);
}

/** The node is in service, so there is nothing to resume or to abort. Its problem must still be fixed. */
function afterRestore(error: unknown): string {
  const stopped = stoppedStep(error)?.with({ next: 'retry', which: '', or: undefined });
  return stopped ? withNext(stopped.reason, stopped.advice) : messageOf(error);
}
