/** The base of a stack file's problems and of failed checks. */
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
