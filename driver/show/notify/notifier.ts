import type { Recorded } from '../../run/events';
import type { RunLog } from '../../run/runLog';
import { postFor, type Post } from './bodies';
import { messageFor, type RunSoFar } from './messages';
import { send, type SendOptions } from './send';
import { TARGET_KINDS, type Target } from './targets';

/** Milliseconds. */
export const LIMITS = { timeout: 5_000, longestPause: 30_000 };

export interface NotifierOptions extends SendOptions {
  /** Whether an earlier run has sent this ending. Asked only of a run that has changed nothing. */
  isRepeat: (event: Extract<Recorded, { type: 'run.finished' }>) => boolean;
}

/** Whether the event reports a notification that was not sent. */
export function isUndelivered(event: Recorded): boolean {
  return event.type === 'notice' && TARGET_KINDS.some((kind) => kind === event.subject);
}

/**
 * Sends notifications in order, independently for each target. A failure is only logged: notifications never stop, slow
 * or fail a run.
 */
export class Notifier {
  private readonly run: RunSoFar;
  private readonly queues: Queue[];

  constructor(
    log: RunLog,
    stack: string,
    targets: readonly Target[],
    private readonly options: Partial<NotifierOptions> = {},
  ) {
    this.run = { stack, started: false, events: log.events };
    this.queues = targets.map((target) => new Queue(target, log, { ...LIMITS, ...options }));
    log.listen((event) => {
      this.add(event);
    });
  }

  /** Waits up to `atMost` milliseconds for pending notifications, then gives up. */
  async close(atMost: number): Promise<void> {
    await Promise.all(this.queues.map((queue) => queue.close(atMost)));
  }

  private add(event: Recorded): void {
    if (event.type === 'node.started' || event.type === 'run.started') this.run.started = true;
    if (event.type === 'run.finished' && !this.run.started && this.options.isRepeat?.(event)) return;
    const message = messageFor(event, this.run);
    if (!message) return;
    for (const queue of this.queues) queue.add(postFor(queue.target, message, event));
  }
}

/** Sends the notifications of one target, one at a time. */
class Queue {
  private readonly controller = new AbortController();
  private last: Promise<void> = Promise.resolve();

  constructor(
    readonly target: Target,
    private readonly log: RunLog,
    private readonly options: Omit<SendOptions, 'signal'>,
  ) {}

  add(post: Post): void {
    this.last = this.last.then(() => this.send(post));
  }

  async close(atMost: number): Promise<void> {
    const timer = setTimeout(() => {
      this.controller.abort();
    }, atMost);
    await this.last;
    clearTimeout(timer);
  }

  private async send({ url, body }: Post): Promise<void> {
    const { signal } = this.controller;
    try {
      await send(url, body, { ...this.options, signal });
    } catch (error) {
      const message = error instanceof Error && error.name !== 'AbortError' ? error.message : 'not sent';
      this.log.emit({ type: 'notice', subject: this.target.kind, message });
    }
  }
}
