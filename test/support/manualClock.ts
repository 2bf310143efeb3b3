import type { Clock } from '../../lab/world/clock.js';

/** A clock that only moves when the test advances it. */
export class ManualClock implements Clock {
  private time = Date.UTC(2026, 10, 21, 14);
  private timers: { at: number; wake: () => void }[] = [];

  now(): number {
    return this.time;
  }

  delay(ms: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const stop = (): void => reject(new DOMException('aborted', 'AbortError'));
      const wake = (): void => {
        signal?.removeEventListener('abort', stop);
        resolve();
      };
      this.timers.push({ at: this.time + ms, wake });
      signal?.addEventListener('abort', stop, { once: true });
    });
  }

  /** Advances the clock to the end of the next delay, if `mayPass` agrees when no task is ready to run. */
  async step(mayPass: () => boolean): Promise<void> {
    await turns();
    if (mayPass() && this.timers.length > 0)
      await this.advance(Math.min(...this.timers.map(({ at }) => at)) - this.time);
  }

  /** Advances the clock. Delays that end meanwhile resolve in order, one after the other. */
  async advance(ms: number): Promise<void> {
    const end = this.time + ms;
    await turns();
    for (;;) {
      const next = this.timers.filter((timer) => timer.at <= end).sort((a, b) => a.at - b.at)[0];
      if (next === undefined) break;
      this.timers.splice(this.timers.indexOf(next), 1);
      this.time = Math.max(this.time, next.at);
      next.wake();
      await turns();
    }
    this.time = end;
    await turns();
  }
}

/** Waits until no task is ready to run. */
async function turns(): Promise<void> {
  for (let i = 0; i < 3; i += 1) await new Promise((resolve) => setImmediate(resolve));
}
