import { messageOf, onError, type ErrorClass } from '@prox-ops/operations/runtime/errors';
import { FILE_PROBLEMS } from '@prox-ops/operations/runtime/files/fileProblems';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Environment } from '@prox-ops/operations/runtime/contract/runContext';
import { ended } from '@prox-ops/operations/runtime/words';
import { findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import { ExitCode } from './exitCode';

export { ExitCode, messageOf };

/** What `--help` and docs/commands.md say about them. */
export const EXIT_CODES: Record<ExitCode, string> = {
  [ExitCode.ok]: 'it succeeded, had nothing to do, or paused because no time is left for the next node',
  [ExitCode.error]: 'the usage or the stack file is wrong, a tool or the cluster is missing, or another error occurred',
  [ExitCode.blocked]: 'something blocks the command, and no further node was changed',
  [ExitCode.restored]: 'a node could not be changed, but it has returned to service',
  [ExitCode.outOfService]: 'a node is not finished, and no other one is touched; the message shows how to continue',
  [ExitCode.held]: 'another run holds the stack or the rollout lease; no further node was changed',
  [ExitCode.handedOver]: 'the next node is the one that runs this command, so continue on another one',
  [ExitCode.pending]: 'status or plan with --exit-code has found a difference, or an unfinished rollout',
  [ExitCode.interrupted]: 'it was stopped with Ctrl-C, or not confirmed',
};

/** An error that the user can fix. Its message is printed as it is. */
export class CommandError extends Error {
  constructor(
    message: string,
    readonly exitCode: ExitCode = ExitCode.error,
    /** What the message reports, for the event log and a script. */
    readonly findings: readonly Finding[] = [],
  ) {
    super(message);
    this.name = 'CommandError';
  }
}

/**
 * A step has stopped before its first change. Its message does not say "nothing was changed", because the step does not know
 * what the command did before. `endingOf` adds that.
 */
export class StoppedBeforeChange extends CommandError {
  /** Set by the run that ends with this error. */
  followsChanges = false;
}

/** Ends the text of a refusal with what the command has changed before it. */
export function withExtent(refusal: string, followsChanges: boolean): string {
  return `${refusal}\nNothing ${followsChanges ? 'more ' : ''}was changed.`;
}

/** The message of an error that ends a command. */
export function endingOf(error: unknown): string {
  return error instanceof StoppedBeforeChange ? withExtent(error.message, error.followsChanges) : messageOf(error);
}

export function notConfirmed(): StoppedBeforeChange {
  return new StoppedBeforeChange('The command has stopped, because you did not confirm it.', ExitCode.interrupted);
}

/** The command cannot continue now. */
export class Blocked extends StoppedBeforeChange {
  constructor(message: string, findings: readonly Finding[] = []) {
    super(message, ExitCode.blocked, findings);
  }
}

export function exitCodeOfError(error: unknown): ExitCode {
  return error instanceof CommandError ? error.exitCode : ExitCode.error;
}

/** For `catch`: an error of these kinds ends the command with this text and this exit code. */
export function failAs(kinds: ErrorClass[], exitCode: ExitCode, text = (why: string) => why) {
  return onError(kinds, (error): never => {
    const [message, findings] = [text(error.message), findingsOf(error)];
    throw exitCode === ExitCode.blocked
      ? new Blocked(message, findings)
      : new CommandError(message, exitCode, findings);
  });
}

/** The same around a synchronous call: an error of this kind ends the command with its message, after the prefix. */
export function orFail<T>(kind: ErrorClass, read: () => T, prefix = ''): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof kind ? new CommandError(`${prefix}${error.message}`) : error;
  }
}

/** Errors that only a fault in prox-ops itself throws. Their messages mean nothing to a user. */
const DEFECTS = [TypeError, RangeError, ReferenceError];

/** What the terminal shows of an error that ends a command. It has a stack trace only with PROX_OPS_DEBUG=1. */
export function shownText(error: unknown, env: Environment = process.env): string {
  if (!(error instanceof Error)) return String(error);
  const text = sentenceOf(error);
  return env.PROX_OPS_DEBUG === '1' && error.stack ? `${text}\n${error.stack}` : text;
}

function sentenceOf(error: Error): string {
  if (error instanceof CommandError) return endingOf(error);
  const { code = '', path } = error as NodeJS.ErrnoException;
  const problem = path === undefined ? undefined : FILE_PROBLEMS[code];
  if (problem)
    return `${path} cannot be used, because ${problem[0]} (${code}). ${problem[1]}, and run the same command again.`;
  // By its name: `--help` must not load the clients.
  if (error.name === 'KubernetesUnreachable')
    return `The Kubernetes API does not answer (${error.message}). To find out why: ${proxOps('status')}`;
  // `fetch` throws a TypeError with a cause when the network fails.
  if (error.cause !== undefined || !DEFECTS.some((kind) => error instanceof kind)) return messageOf(error);
  return (
    `The command stopped because of a bug in prox-ops: ${ended(error.message)} ` +
    'For a report of it, run the command again with PROX_OPS_DEBUG=1, which prints the stack trace.'
  );
}
