import type { Clock } from '@prox-ops/operations/runtime/contract/contract';

interface Timer {
  at: number;
  /** Keeps timers of the same moment in order. */
  order: number;
  fire: (() => void) | undefined;
}

export const START = Date.UTC(2026, 10, 21, 12);

/** The simulation waits for something that never happens, or takes longer than any real run. */
export class Stuck extends Error {}

/** Virtual time: it jumps to the next timer when no other work is left. */
export class VirtualClock implements Clock {
  private time = START;
  private count = 0;
  /** A binary heap. */
  private readonly timers: Timer[] = [];
  protected readonly noWorkLeft: (isSettled: () => boolean) => Promise<void> = noWorkLeft;

  now(): number {
    return this.time;
  }

  elapsed(): number {
    return this.time;
  }

  delay(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted === true) return Promise.reject(STOPPED);
    return new Promise<void>((resolve, reject) => {
      const timer = this.after(ms, () => {
        signal?.removeEventListener('abort', stop);
        resolve();
      });
      const stop = (): void => {
        timer.fire = undefined;
        reject(STOPPED);
      };
      signal?.addEventListener('abort', stop, { once: true });
    });
  }

  after(ms: number, fire: () => void): Timer {
    const timer: Timer = { at: this.time + Math.max(0, ms), order: this.count++, fire };
    if (ms < Infinity) this.push(timer);
    return timer;
  }

  /** Calls `callback` every `ms`. @returns a function that stops it. */
  every(ms: number, callback: () => void): () => void {
    let running = true;
    const tick = (): void => {
      if (!running) return;
      callback();
      this.after(ms, tick);
    };
    this.after(ms, tick);
    return () => void (running = false);
  }

  /** Lets time pass until the promise has settled. @throws Stuck after `limit` milliseconds of virtual time. */
  async run<T>(promise: Promise<T>, limit: number): Promise<T> {
    const end = this.time + limit;
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    const isSettled = (): boolean => settled;
    for (;;) {
      await this.noWorkLeft(isSettled);
      if (settled) return promise;
      const next = this.pop();
      if (!next) throw new Stuck('it waits for something that never happens');
      if (next.at > end) throw new Stuck(`it is not finished after ${Math.round(limit / 60_000)} minutes`);
      this.time = Math.max(this.time, next.at);
      next.fire?.();
    }
  }

  protected hasTimers(): boolean {
    return this.timers.some(({ fire }) => fire);
  }

  private push(timer: Timer): void {
    const { timers } = this;
    let at = timers.push(timer) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (isBefore(timers[parent]!, timer)) break;
      timers[at] = timers[parent]!;
      at = parent;
    }
    timers[at] = timer;
  }

  /** The next timer that was not stopped. */
  private pop(): Timer | undefined {
    for (;;) {
      const first = this.timers[0];
      const last = this.timers.pop();
      if (!first || !last) return undefined;
      if (first !== last) this.sink(last);
      if (first.fire) return first;
    }
  }

  private sink(timer: Timer): void {
    const { timers } = this;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= timers.length) break;
      if (child + 1 < timers.length && isBefore(timers[child + 1]!, timers[child]!)) child += 1;
      if (isBefore(timer, timers[child]!)) break;
      timers[at] = timers[child]!;
      at = child;
    }
    timers[at] = timer;
  }
}

function isBefore(left: Timer, right: Timer): boolean {
  return left.at < right.at || (left.at === right.at && left.order < right.order);
}

/** One for all: the stack of each would cost more than everything else here. */
const STOPPED = new DOMException('aborted', 'AbortError');

/** Nothing in the simulation does real input or output, so all work is done when Node has no promise left to continue. */
function noWorkLeft(): Promise<void> {
  return new Promise((resolve) => process.nextTick(resolve));
}
