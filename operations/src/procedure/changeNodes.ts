import { messageOf, StepError } from '../runtime/errors.js';
import {
  decideRecovery,
  notRolledBack,
  rollbackMayHelp,
  type RecoveryDecision,
  type RecoveryFacts,
  type ChangeProgress,
  type RollbackFacts,
} from './recovery.js';
import { ended } from '../runtime/words.js';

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
  planRollback?: (failed: ChangeProgress['failed']) => Promise<Rollback>;
}

export interface Rollback extends RollbackFacts {
  /** Runs the procedure again, with the previous release. */
  run: (why: string) => Promise<Ending>;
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
  /** Called before a failed machine is rolled back or gets its previous settings. It must not throw. */
  keepEvidence?: (node: string) => Promise<void>;
  /** Whether another run is the reason for a refusal. */
  isLocked?: (error: unknown) => Promise<boolean>;
}

const STOPPED = 'The change was stopped on request.';

/**
 * All nodes of a batch finish one stage before the next begins. Otherwise, a pod could move to another node of the batch and
 * be evicted twice. LINSTOR could also keep its volume's tie breaker there, so that the two nodes could not be down together.
 */
const BATCH_STAGES = ['check', 'cordon', 'leave'] as const;

/** A node that has begun to leave. */
interface Open {
  method: ChangeMethod;
  /** Undefined while all goes well. */
  cause?: RecoveryFacts['cause'];
  error?: unknown;
  /** Its change has failed on the machine, whose logs may show why. */
  hasEvidence?: boolean;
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
  const open = new Map<ChangeMethod, Open>();
  for (const stage of batch.length > 1 ? BATCH_STAGES : (['leave'] as const))
    for (const method of batch) {
      if (!open.has(method)) run.started?.(method.name);
      const node = await attempt(method, () => method[stage]?.());
      open.set(method, node);
      if (node.cause || run.signal?.aborted) {
        const why = node.cause ? `${method.name} of the same batch could not be drained.` : STOPPED;
        return conclude(
          [...open.values()].map((one): Open => ({ cause: 'stop', error: why, ...one })),
          run,
        );
      }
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
async function conclude(open: Open[], run: Run): Promise<Ending> {
  const decided: (Open & RecoveryDecision)[] = [];
  for (const node of open) decided.push({ ...node, ...(await decide(node, run)) });
  const due = (wanted: RecoveryDecision['action']): (Open & RecoveryDecision)[] =>
    decided.filter(({ action }) => action === wanted);
  const endings: Ending[] = [];
  const end = ({ method, error }: Open, ending: Ending, ...more: (string | undefined)[]): void => {
    const why = error === undefined ? undefined : (ending === 'restored' ? afterRestore : messageOf)(error);
    endings.push(ending);
    run.ended(method.name, ending, [why, ...more].filter(Boolean).join('\n') || undefined, error);
  };

  for (const node of due('refuse')) end(node, (await run.isLocked?.(node.error)) ? 'locked' : 'refused');

  const restore = async (node: Open): Promise<void> => {
    if (node.hasEvidence) await run.keepEvidence?.(node.method.name);
    run.report('returning the node to service', node.method.name);
    const { cause, error } = await attempt(node.method, () => node.method.restore());
    // The steps do not know that the node has kept its release.
    if (cause)
      end(
        node,
        'unfinished',
        `The node could not be returned to service. ${messageOf(stoppedStep(error)?.with({ next: 'resume', or: undefined }) ?? error)}`,
      );
    else end(node, 'restored');
  };
  for (const node of due('restore').reverse()) await restore(node);

  const failed: (Open & Partial<RecoveryDecision>)[] = due('hold');
  for (const { method, error, reason } of due('finish')) {
    if (error !== undefined && reason !== undefined)
      run.report(`${ended(reasonOf(error))} This node is finished first. ${reason}`, method.name);
    const node = await attempt(method, () => method.join().then(method.record));
    if (!node.cause) end(node, 'changed');
    else {
      const next = method.isReversible === true ? await decide(node, run) : undefined;
      if (next?.action === 'restore') await restore({ ...node, hasEvidence: next.hasEvidence === true });
      else failed.push(node);
    }
  }

  const othersOut = failed.length > 1 || endings.includes('unfinished');
  for (const node of failed) end(node, 'unfinished', node.reason);
  for (const node of failed.filter(({ cause }) => cause === 'failure'))
    endings[endings.indexOf('unfinished')] = await rollBackOrHold(node, othersOut, run);

  return WORST_FIRST.find((ending) => endings.includes(ending)) ?? 'changed';
}

/** Never a rollback: that waits until the other nodes of the batch are back. */
async function decide({ method, cause }: Open, { signal }: Run): Promise<RecoveryDecision & Partial<Open>> {
  if (cause === undefined) return { action: 'finish' };
  try {
    const progress = { ...(await method.inspect()), isReversible: method.isReversible };
    if (cause === 'failure' && signal?.aborted)
      return { ...decideRecovery(method.name, { ...progress, cause: 'stop' }), error: STOPPED };
    const hasEvidence = cause === 'failure' && progress.machine === 'changed' && method.keepsLogs !== true;
    return { ...decideRecovery(method.name, { ...progress, cause }), hasEvidence };
  } catch (error) {
    // What cannot be decided counts as unsafe.
    return { action: 'hold', cause: 'stop', reason: messageOf(error) };
  }
}

async function rollBackOrHold({ method, error }: Open, othersOut: boolean, run: Run): Promise<Ending> {
  try {
    const progress = await method.inspect();
    if (!method.planRollback || !rollbackMayHelp(progress.failed)) return 'unfinished';
    const rollback = await method.planRollback(progress.failed);
    const { action, reason } = decideRecovery(method.name, { ...progress, cause: 'failure', othersOut, rollback });
    if (reason !== undefined) run.report(reason, method.name);
    if (action !== 'roll back') return 'unfinished';
    // A VM that could not be created has not run.
    if (progress.failed !== 'create VM') await run.keepEvidence?.(method.name);
    const ending = await rollback.run(reasonOf(error));
    if (ending !== 'refused' && ending !== 'locked') return ending === 'changed' ? 'rolled back' : ending;
    run.report(notRolledBack('The rollback could not start.'), method.name);
  } catch (trouble) {
    run.report(notRolledBack(messageOf(trouble)), method.name);
  }
  return 'unfinished';
}

async function attempt(method: ChangeMethod, act: () => Promise<void> | undefined): Promise<Open> {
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

/** Without state and remedy, which the recovery makes outdated. */
function reasonOf(error: unknown): string {
  return stoppedStep(error)?.reason ?? messageOf(error);
}

/** The node is in service, so there is nothing to resume or to abort. Its problem must still be fixed. */
function afterRestore(error: unknown): string {
  const stopped = stoppedStep(error)?.with({ next: 'retry', which: '', or: undefined });
  return stopped ? `${stopped.reason}\nNext: ${stopped.details.next}` : messageOf(error);
}
