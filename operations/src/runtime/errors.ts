/**
 * A safety check failed, so the action stopped. The step undoes its own writes and reports a StepError, with the state
 * and the next command.
 */
export class PreconditionFailed extends Error {
  constructor(
    readonly expected: string,
    readonly found: string,
    /** The next command, if it differs from the step's usual one. */
    readonly next?: string,
  ) {
    super(`expected ${expected}; found ${found}`);
    this.name = 'PreconditionFailed';
  }
}

/**
 * This run no longer holds the lease, or its engine is gone. It must not write any more, not even to undo something,
 * because that could interfere with the next run.
 */
export class LeaseLost extends Error {
  constructor(readonly found: string) {
    super(`no longer allowed to write: ${found}`);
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
