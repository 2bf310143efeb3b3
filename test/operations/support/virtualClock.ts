import type { Clock } from '../../../operations/src/runtime/contract/contract';

interface Timer {
  at: number;
  fire: () => void;
}

const FILE_REQUEST = /^(FSReq|CloseReq|FileHandle)/;

/** A clock that jumps to the next timer when no other work is left. */
export class VirtualClock implements Clock {
  private time = 0;
  private timers: Timer[] = [];
  /** Milliseconds since the epoch at the start. A test may change it, like someone who sets the clock. */
  start = Date.UTC(2026, 10, 21, 12);

  now(): number {
    return this.start + this.time;
  }

  elapsed(): number {
    return this.time;
  }

  async delay(ms: number, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    await new Promise<void>((resolve, reject) => {
      const stop = (): void => {
        this.timers = this.timers.filter((other) => other !== timer);
        reject(new DOMException('aborted', 'AbortError'));
      };
      const fire = (): void => {
        signal?.removeEventListener('abort', stop);
        resolve();
      };
      const timer = { at: this.time + ms, fire };
      this.timers.push(timer);
      signal?.addEventListener('abort', stop);
    });
  }

  /** Calls `fire` once after `ms`. */
  after(ms: number, fire: () => void): void {
    this.timers.push({ at: this.time + ms, fire });
  }

  /** Calls `callback` every `ms`. @returns a function that stops it. */
  every(ms: number, callback: () => void): () => void {
    let stopped = false;
    const tick = (): void => {
      if (stopped) return;
      callback();
      this.after(ms, tick);
    };
    this.after(ms, tick);
    return () => void (stopped = true);
  }

  /** Advances the time until `promise` has settled. @throws Error if there are no timers left. */
  async run<T>(promise: Promise<T>): Promise<T> {
    let settled = false;
    const mark = (): void => void (settled = true);
    promise.then(mark, mark);
    while (!(await this.rests(() => settled))) this.jump();
    return promise;
  }

  /** Lets `ms` pass. */
  async pass(ms: number): Promise<void> {
    await this.run(this.delay(ms));
  }

  /** Waits for pending work, e.g. on files. @returns whether the promise has settled; false if it waits for a timer. */
  private async rests(settled: () => boolean): Promise<boolean> {
    for (let turn = 0, quiet = 0; turn < 20_000 && quiet < 4; turn++) {
      if (settled()) return true;
      await new Promise((resolve) => setImmediate(resolve));
      quiet = this.timers.length > 0 ? quiet + 1 : 0;
      // On a busy machine, a file may take any number of turns.
      if (process.getActiveResourcesInfo().some((kind) => FILE_REQUEST.test(kind))) [turn, quiet] = [0, 0];
    }
    return settled();
  }

  private jump(): void {
    this.timers.sort((a, b) => a.at - b.at);
    const next = this.timers.shift();
    if (!next) throw new Error('no timers left: the step waits for something that never happens');
    this.time = Math.max(this.time, next.at);
    next.fire();
  }
}
