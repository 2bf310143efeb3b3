import { setMaxListeners } from 'node:events';

/** Cleanup functions, called in reverse order. */
export class Closers {
  private readonly closers: (() => unknown)[] = [];
  private readonly end = new AbortController();
  private closing: Promise<void> | undefined;

  constructor() {
    // Every part of the lab listens, and so does each of its timers.
    setMaxListeners(0, this.end.signal);
  }

  /** Aborted before the first cleanup function runs, so that pending waits end and do not block it. */
  get signal(): AbortSignal {
    return this.end.signal;
  }

  add(close: () => unknown): void {
    this.closers.push(close);
  }

  /** Calls every cleanup function, also after one failed. @throws the first error. */
  close(): Promise<void> {
    this.closing ??= this.closeAll();
    return this.closing;
  }

  private async closeAll(): Promise<void> {
    this.end.abort();
    const errors: unknown[] = [];
    for (const close of this.closers.splice(0).reverse()) {
      try {
        await close();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }
}
