import type { Finding } from '../runtime/findings/finding.js';
import type { Clock } from '../runtime/contract/contract.js';

/** Milliseconds between two requests for one problem, and for a try to end. */
const ONE_TRY = 60_000;

/** Runs a write, if the run may still change the cluster. */
export type Writer = <T>(write: () => Promise<T>) => Promise<T>;

/**
 * Follows problems that stay until their controller tries again, which may take longer than a wait lasts. It asks for that
 * try. If it may not, the problem is excused until the controller's own next try, but only once.
 */
export class Retries {
  private readonly askedAt = new Map<string, number>();
  private readonly dueAt = new Map<string, number>();

  /** @param write absent: nothing may be written. */
  constructor(
    private readonly clock: Clock,
    private readonly write: Writer | undefined,
  ) {}

  async note(problems: readonly Partial<Finding>[]): Promise<void> {
    const now = this.clock.now();
    for (const { object: key = '', retry } of problems) {
      if (!retry || this.dueAt.has(key) || now - (this.askedAt.get(key) ?? -Infinity) < ONE_TRY) continue;
      if (await this.write?.(retry.ask)) this.askedAt.set(key, now);
      else this.dueAt.set(key, retry.at + ONE_TRY);
    }
  }

  /** Whether the next try of one of the problems is still to come. The others may depend on it. */
  awaitsTry(problems: readonly Partial<Finding>[]): boolean {
    return problems.some(({ object: key = '' }) => this.clock.now() < (this.dueAt.get(key) ?? 0));
  }
}
