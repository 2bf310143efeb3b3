import { messageOf, onError, type ErrorClass } from '@prox-ops/operations/runtime/errors';

export { messageOf };

/** Scripts depend on these numbers. */
export const ExitCode = {
  ok: 0,
  error: 1,
  blocked: 2,
  restored: 3,
  outOfService: 4,
  held: 5,
  handedOver: 6,
  interrupted: 130,
} as const;

export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** What `--help` and docs/commands.md say about them. */
export const EXIT_CODES: Record<ExitCode, string> = {
  [ExitCode.ok]: 'done, nothing to do, or paused because no time is left for the next node',
  [ExitCode.error]: 'wrong usage, invalid stack file, missing tool or unexpected error',
  [ExitCode.blocked]: 'blocked: no further node was changed',
  [ExitCode.restored]: 'a node could not be replaced; it was restored and is in service',
  [ExitCode.outOfService]: 'a node is not finished, and no other one is touched; the message shows how to continue',
  [ExitCode.held]: 'another run holds the stack or the rollout lease; nothing was changed',
  [ExitCode.handedOver]: 'the next node is the one this run runs on; continue from another node',
  [ExitCode.interrupted]: 'stopped by Ctrl-C',
};

/** An error that the user can fix. Its message is printed without a stack trace. */
export class CommandError extends Error {
  constructor(
    message: string,
    readonly exitCode: ExitCode = ExitCode.error,
  ) {
    super(message);
    this.name = 'CommandError';
  }
}

/** The command cannot run now, and has changed nothing. */
export class Blocked extends CommandError {
  constructor(message: string) {
    super(message, ExitCode.blocked);
  }
}

/** For `catch`: an error of these kinds ends the command with this text, and without a stack trace. */
export function failAs(kinds: ErrorClass[], exitCode: ExitCode, text = (why: string) => why) {
  return onError(kinds, ({ message }): never => {
    throw exitCode === ExitCode.blocked ? new Blocked(text(message)) : new CommandError(text(message), exitCode);
  });
}

/** What to do if a file cannot be written or read. */
const FILE_PROBLEMS: Record<string, string> = {
  ENOSPC: 'free some space on this disk',
  EDQUOT: 'free some space on this disk',
  EROFS: 'make this file system writable',
  EACCES: 'give this user access to the file',
  EPERM: 'give this user access to the file',
};

/** What the terminal shows of an error that ends a command: the stack trace only of an unexpected one. */
export function shownText(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { code = '', path } = error as NodeJS.ErrnoException;
  const next = path === undefined ? undefined : FILE_PROBLEMS[code];
  if (next !== undefined) return `${error.message}. Next: ${next}, then run the same command again`;
  return error instanceof CommandError ? error.message : (error.stack ?? error.message);
}
