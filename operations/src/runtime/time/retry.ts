import type { Clock } from '../contract/contract.js';

interface RetryRule<T> {
  /** Including the first one. */
  attempts: number;
  /** Whether this error, or this result, calls for another attempt. Neither is asked after the last one. */
  ifError?: (error: unknown) => boolean;
  ifResult?: (result: T) => boolean;
  /** Between two attempts. An aborted signal ends it with an error. */
  pause?: { clock: Pick<Clock, 'delay'>; ms: number; signal?: AbortSignal };
}

/** Repeats an action. To wait for a state, use `until`. @returns or throws what the last attempt did. */
export async function retry<T>(
  act: () => Promise<T>,
  { attempts, ifError, ifResult, pause }: RetryRule<T>,
): Promise<T> {
  for (let attempt = 1; attempt < attempts; attempt++) {
    try {
      const result = await act();
      if (!ifResult?.(result)) return result;
    } catch (error) {
      if (!ifError?.(error)) throw error;
    }
    if (pause) await pause.clock.delay(pause.ms, pause.signal);
  }
  return act();
}
