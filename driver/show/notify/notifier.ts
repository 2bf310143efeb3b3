import type { RunFinishedEvent, LoggedEvent } from '../../run/events';
import type { RunLog } from '../../run/runLog';
import { postFor, type Post } from './bodies';
import { hasStarted, messageFor } from './messages';
import { send, type SendOptions } from './send';
import { TARGET_KINDS, type NotificationTarget } from './targets';

/** Milliseconds. */
export const LIMITS = { timeout: 5_000, longestPause: 30_000 };

export interface NotifierOptions extends SendOptions {
  /** Whether an earlier run has sent this ending. Asked only of a run that has changed nothing. */
  isRepeat: (event: RunFinishedEvent) => boolean;
}

/** Whether the event reports a notification that was not sent. */
export function isUndelivered(event: LoggedEvent): boolean {
  return event.type === 'notice' && TARGET_KINDS.some((kind) => kind === event.subject);
}

/**
 * Sends notifications in order, independently for each target. A failure is only logged: notifications never stop, slow
 * or fail a run.
 */
export class Notifier {
  private readonly gaveUp = new AbortController();
  /** The end of the last notification to each target. The next one waits for it. */
  private readonly pending = new Map<NotificationTarget, Promise<void>>();

  constructor(
    private readonly log: RunLog,
    private readonly stack: string,
    targets: readonly NotificationTarget[],
    private readonly options: Partial<NotifierOptions> = {},
  ) {
    for (const target of targets) this.pending.set(target, Promise.resolve());
    log.listen((event) => this.add(event));
  }

  /** Waits up to `atMost` milliseconds for pending notifications, then gives up. */
  async close(atMost: number): Promise<void> {
    const timer = setTimeout(() => this.gaveUp.abort(), atMost);
    await Promise.all(this.pending.values());
    clearTimeout(timer);
  }

  private add(event: LoggedEvent): void {
    if (event.type === 'run.finished' && !hasStarted(this.log.events) && this.options.isRepeat?.(event)) return;
    const message = messageFor(event, this.stack, this.log.events);
    if (!message) return;
    for (const [target, last] of this.pending) {
      const post = postFor(target, message, event);
      const sent = last.then(() => this.send(target, post));
      this.pending.set(target, sent);
    }
  }

  private async send({ kind }: NotificationTarget, { url, body }: Post): Promise<void> {
    try {
      await send(url, body, { ...LIMITS, ...this.options, signal: this.gaveUp.signal });
    } catch (error) {
      this.log.notice(kind, error instanceof Error && error.name !== 'AbortError' ? error.message : 'not sent');
    }
  }
}
