import { type NextAction, type Remedy, remedyText, runningCommand } from './findings/remedy.js';
import { ended, sentence } from './words.js';

/** The base of a plan's findings, a stack file's problems, failed checks and the errors of steps. */
export interface Mismatch {
  expected: string;
  found: string;
  /** What a person reads instead of `expected` and `found`. */
  message?: string;
}

/** What is wrong, for a person. */
export function mismatchText({ expected, found, message }: Mismatch, form: 'value' | 'check' = 'value'): string {
  return message ?? `expected ${expected}${form === 'value' ? ',' : ';'} found ${found}`;
}

/** Why an action refuses to continue. `expected` and `found` are needed only where JSON shows them. */
export interface RefusalDetails extends Partial<Mismatch> {
  /** Whole sentences, with the last full stop: what happened and why. What to do belongs in `remedy`. */
  message: string;
  /** Absent: the step's usual one. */
  remedy?: Remedy | undefined;
}

/** A safety check failed, so the action stopped. The step undoes its own writes and reports a StepError. */
export class PreconditionFailed extends Error implements Mismatch {
  readonly expected: string;
  readonly found: string;
  readonly remedy?: Remedy | undefined;
  /** What happened and why, without the remedy. */
  readonly reason: string;
  /** The remedy in words. */
  readonly next: string | undefined;

  constructor(refusal: RefusalDetails) {
    super(refusal.message);
    this.name = 'PreconditionFailed';
    this.reason = refusal.message;
    this.expected = refusal.expected ?? 'the step to finish';
    this.found = refusal.found ?? refusal.message;
    this.remedy = refusal.remedy;
    this.next = refusal.remedy && remedyText(refusal.remedy);
  }
}

/** What it means for a node that a step has stopped, by the name of the step. */
function consequence(node: string, step: string): string {
  const byStep: Record<string, string> = {
    preflight: `The change of ${node} cannot begin.`,
    drain: `${node} could not be drained.`,
    evacuate: `The LINSTOR replicas of ${node} could not be moved.`,
    'etcd leave': `${node} could not leave etcd.`,
    'last check': `${node} did not pass the last check before its machine is deleted.`,
    join: `${node} could not join the cluster.`,
    'etcd restore': `etcd could not be restored on ${node}.`,
    // This step waits for etcd, and then for the API server. Each wait names itself.
    'etcd join': `${node} does not work as a control plane.`,
    restore: `The storage of ${node} did not come back.`,
    uncordon: `${node} could not be uncordoned.`,
    health: `The health checks for ${node} did not pass.`,
    remove: `${node} could not be removed from the cluster.`,
    orphan: `${node} could not be removed from the cluster.`,
    taints: `The taints of ${node} could not be changed.`,
    pull: `${node} could not download its new image.`,
    reboot: `${node} could not be rebooted.`,
    shutdown: `${node} could not be shut down.`,
    start: `${node} could not be started.`,
    'roll back': `${node} could not be rolled back.`,
    'take back': `${node} could not get its previous settings back.`,
  };
  return byStep[step] ?? `The change of ${node} has stopped.`;
}

/** Why a step stopped, in what state that leaves the node, and what to do. */
export class StepError extends Error {
  /** The message without state and remedy. */
  readonly reason: string;
  /** The facts, with the remedy in words. */
  readonly details: Mismatch & { state: string; next: string };

  constructor(
    readonly node: string,
    readonly step: string,
    readonly facts: Mismatch & { state: string; next: Remedy },
    readonly command = runningCommand(),
  ) {
    super();
    this.name = 'StepError';
    this.reason = `${consequence(node, step)} ${ended(mismatchText(facts, 'check'))}`;
    this.details = { ...facts, next: remedyText(facts.next, command, node) };
    this.message = `${this.reason} ${sentence(facts.state)}\nNext: ${this.details.next}`;
  }

  /** The same error with another next action, for a caller that knows what has happened since. */
  with(change: NextAction): StepError {
    const { node, step, facts, command } = this;
    const next = typeof facts.next === 'string' ? facts.next : { ...facts.next, ...change };
    return new StepError(node, step, { ...facts, next }, command);
  }
}

/**
 * This run no longer holds the lease, or its engine is gone. It must not write any more, not even to undo something,
 * because that could interfere with the next run.
 */
export class LeaseLost extends Error {
  constructor(readonly found: string) {
    super(`This run may no longer change the cluster, because ${found}.`);
    this.name = 'LeaseLost';
  }
}

/** The text of anything thrown. Clients put neither bodies nor headers into their messages. */
export function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { cause } = error;
  // fetch reports only 'fetch failed'; the reason is in its cause.
  return cause instanceof Error ? `${error.message}: ${cause.message || cause.name}` : error.message;
}

/** The text of anything thrown, with the remedy of a refusal. */
export function withRemedy(error: unknown): string {
  const hasRemedy = error instanceof PreconditionFailed && error.next !== undefined;
  return hasRemedy ? `${error.reason}\nNext: ${error.next}` : messageOf(error);
}

export type ErrorClass = new (...args: never[]) => Error;

/** For `catch`: handles errors of these kinds, and throws all others again. */
export function onError<T>(kinds: ErrorClass[], handle: (error: Error) => T): (error: unknown) => T {
  return (error) => {
    if (!kinds.some((kind) => error instanceof kind)) throw error;
    return handle(error as Error);
  };
}

/** Joins items for a message. Long lists are cut. */
export function listed(items: string[], most = 5): string {
  const more = items.length > most ? `; and ${items.length - most} more` : '';
  return items.slice(0, most).join('; ') + more;
}

/** Undefined if `read` throws. For text and files that may be invalid or missing, where the reason does not matter. */
export function orUndefined<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
