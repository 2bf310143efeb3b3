import { setMaxListeners } from 'node:events';
import type { Clock } from '../contract/contract.js';
import { messageOf } from '../errors.js';
import { ended } from '../words.js';

/** The distance to the goal for each thing that is awaited, in any unit: bytes to copy, pods to evict. Less is nearer. */
export type RemainingWork = Record<string, number>;

/**
 * Result of one check: done, or why not yet, as a clause for the operator: `its kubelet has not reported yet`.
 * Without `left`, nothing was measured. `error` is expected for a while, so only a timeout shows it.
 * `endsIn`: milliseconds after which the next check is due at the latest, for a wait of a fixed time.
 * `explain` reads why it is stuck, as sentences. It is called only after the timeout, and may fail.
 */
export type PollResult<T> =
  | { done: T }
  | {
      waiting: string;
      left?: RemainingWork | undefined;
      error?: string;
      endsIn?: number;
      explain?: () => Promise<string[]>;
    };

/** An API does not answer, as is usual while a machine boots. */
export function notResponding(api: 'its Talos API' | 'the Kubernetes API', error: unknown): PollResult<never> {
  return { waiting: `${api} does not answer`, error: messageOf(error) };
}

/** Watches something: calls `onChange` on every change, and resolves when the stream ends. */
export type Watcher = (onChange: () => void, signal: AbortSignal) => Promise<void>;

export interface WaitRequest<T> {
  clock: Clock;
  signal?: AbortSignal | undefined;
  /** Milliseconds without progress (see `Progress`). For a `look` that measures nothing, that is the whole wait. */
  timeout: number;
  look: () => Promise<PollResult<T>>;
  /** A change in any of these triggers another check. */
  watch?: Watcher[];
  /** Longest time between two checks, in milliseconds. */
  every: number;
  /** Whether the watches cover everything that `look` reads, so that polling is only a fallback. */
  watchCoversAll?: boolean;
  /** Called with what it waits for, when that changes. */
  onWaiting?: (text: string) => void;
  /** Called after the timeout, for a result or another error. Default: throws the WaitTimeout. */
  onTimeout?: (timeout: WaitTimeout) => T | Promise<T>;
}

/** The timeout has passed. `waiting` is the result of the last check, with the reasons that could be read. */
export class WaitTimeout extends Error {
  constructor(
    readonly waiting: string,
    readonly seconds: number,
  ) {
    super(`Gave up waiting after ${seconds} s: ${waiting}`);
    this.name = 'WaitTimeout';
  }
}

/**
 * The one rule for progress: something is nearer to its goal than ever before, or has reached it. Other changes do not
 * count, so a number that rises or swings, or work that starts again from zero, keeps no wait alive.
 */
export class Progress {
  private readonly seen = new Map<string, { least: number; most: number; isDone?: true }>();
  private readonly began: number;
  private advancedAt: number | undefined;

  /**
   * @param learnsFor milliseconds in which the amount of work may still become known. Later, new and grown work is ignored:
   * a cluster in use always has some.
   */
  constructor(
    private readonly clock: Pick<Clock, 'elapsed'>,
    private readonly learnsFor: number,
  ) {
    this.began = clock.elapsed();
  }

  get hasAdvanced(): boolean {
    return this.advancedAt !== undefined;
  }

  /** The time of the last progress, or of the start. */
  get since(): number {
    return this.advancedAt ?? this.began;
  }

  note(left: RemainingWork): void {
    const now = this.clock.elapsed();
    const isLearning = now - this.began <= this.learnsFor;
    for (const [thing, distance] of Object.entries(left)) {
      const known = this.seen.get(thing);
      if (known && distance < known.least) [known.least, this.advancedAt] = [distance, now];
      else if (isLearning && distance > (known?.most ?? -Infinity))
        this.seen.set(thing, { ...known, least: distance, most: distance });
    }
    for (const [thing, known] of this.seen)
      if (!known.isDone && !(thing in left)) [known.isDone, this.advancedAt] = [true, now];
  }
}

const FIRST_GAP = 100;
const GAP_GROWTH = 1.5;
const REWATCH_GAP = 500;
const LONGEST_REWATCH_GAP = 4_000;
/** Changes come in bursts: all within this many milliseconds get one check. */
const BURST = 100;

/** One for all waits: the stack of each new one would take longer than the rest of a wait. */
export const OVER = new DOMException('The wait is over', 'AbortError');

/**
 * Calls `look` until it is done: after each watched change, and at the latest after `every`. Progress restarts the timeout.
 * @throws WaitTimeout with the last result; AbortError when the signal is aborted; any error of `look`.
 */
export async function until<T>(options: WaitRequest<T>): Promise<T> {
  const { clock, timeout, look, watch = [], every, watchCoversAll = watch.length > 0 } = options;
  const { signal = new AbortController().signal } = options;
  const progress = new Progress(clock, timeout);
  const changes = watch.length > 0 ? new Changes(watch, clock, signal) : undefined;
  // Without a watch, poll quickly at first and then slow down.
  let gap = watchCoversAll ? every : Math.min(FIRST_GAP, every);
  let reported: string | undefined;
  try {
    for (;;) {
      signal.throwIfAborted();
      changes?.forget();
      // If this process is paused during a check, its result may be old: the last one begins after the timeout.
      const lookedAt = clock.elapsed();
      const found = await look();
      if ('done' in found) return found.done;
      if (found.waiting !== reported) options.onWaiting?.((reported = found.waiting));
      if (found.left) progress.note(found.left);
      const left = progress.since + timeout - lookedAt;
      const why = found.error === undefined ? found.waiting : `${found.waiting} (${found.error})`;
      if (left <= 0) {
        // A failed search for the reasons must not hide the timeout.
        const reasons = (await found.explain?.().catch(() => undefined)) ?? [];
        return (options.onTimeout ?? fail)(timedOut(why, reasons, timeout, progress));
      }
      const pause = Math.min(gap, left, found.endsIn ?? Infinity);
      // An abort ends the pause. The next round throws its reason.
      if (!changes) await clock.delay(pause, signal).catch(() => undefined);
      else if (await changes.heard(pause)) await clock.delay(Math.min(BURST, left), signal);
      gap = Math.min(every, gap * GAP_GROWTH);
    }
  } finally {
    changes?.end();
  }
}

function timedOut(waiting: string, reasons: string[], timeout: number, { hasAdvanced }: Progress): WaitTimeout {
  const seconds = Math.round(timeout / 1000);
  const state = hasAdvanced ? `${waiting} (no progress for ${seconds} s)` : waiting;
  return new WaitTimeout(reasons.length > 0 ? [ended(state), ...reasons].join(' ') : state, seconds);
}

function fail(timeout: WaitTimeout): never {
  throw timeout;
}

/** Keeps watching until `end`, and remembers a change even when it happens between two pauses. */
class Changes {
  private seen = false;
  private wake: (() => void) | undefined;
  private readonly over = new AbortController();

  constructor(
    watchers: Watcher[],
    private readonly clock: Clock,
    private readonly signal: AbortSignal,
  ) {
    // Every watch adds a listener, and there may be more than the default limit.
    setMaxListeners(0, this.over.signal);
    signal.addEventListener('abort', this.abort, { once: true });
    for (const watcher of watchers) void this.keepWatching(watcher);
  }

  private readonly abort = (): void => {
    this.over.abort(this.signal.reason);
    this.wake?.();
  };

  end(): void {
    this.signal.removeEventListener('abort', this.abort);
    this.over.abort(OVER);
  }

  forget(): void {
    this.seen = false;
  }

  /** True when there is a change, or was one since `forget`; false after `ms` or when the signal is aborted. */
  async heard(ms: number): Promise<boolean> {
    if (this.seen) return true;
    const timer = new AbortController();
    const change = new Promise<void>((resolve) => (this.wake = resolve));
    await Promise.race([change, this.clock.delay(ms, timer.signal).catch(() => undefined)]);
    timer.abort(OVER);
    this.wake = undefined;
    return this.seen;
  }

  private ring(): void {
    this.seen = true;
    this.wake?.();
  }

  /** Reopens a watch when the server closes it or the connection breaks. */
  private async keepWatching(watcher: Watcher): Promise<void> {
    const { signal } = this.over;
    for (let gap = 0; !signal.aborted;) {
      const began = this.clock.elapsed();
      // Ignore errors of the watch: the next check meets and reports the same problem.
      await watcher(() => this.ring(), signal).catch(() => undefined);
      if (signal.aborted) return;
      this.ring();
      // Each try costs a check, too, and for Talos two processes.
      const isRefused = this.clock.elapsed() - began < REWATCH_GAP;
      gap = isRefused ? Math.min(LONGEST_REWATCH_GAP, Math.max(REWATCH_GAP, 2 * gap)) : REWATCH_GAP;
      await this.clock.delay(gap, signal).catch(() => undefined);
    }
  }
}
