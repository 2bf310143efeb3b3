import { retry } from '@prox-ops/operations/runtime/time/retry';
import { Blocked } from '../../run/exit';

/** The user at the terminal. Without one, every question gets its default. */
export interface Dialog {
  /** @returns the default for an empty answer; undefined if there is neither. */
  ask: (question: string, options?: { default?: string; hidden?: boolean }) => Promise<string | undefined>;
  report: (text: string) => void;
  /** Whether a person answers, who can correct a wrong answer. */
  interactive?: boolean;
}

const ATTEMPTS = 5;

/**
 * Repeats a question while its answer is refused, so that the earlier answers are not lost.
 * @param given the answer of an option or variable. A wrong one ends the command.
 */
export async function untilRight<T>(dialog: Dialog, given: unknown, ask: () => Promise<T>): Promise<T> {
  return retry(ask, {
    attempts: dialog.interactive === true && given === undefined ? ATTEMPTS : 1,
    ifError: (error) => {
      if (error instanceof Blocked) dialog.report(error.message);
      return error instanceof Blocked;
    },
  });
}

export const refused = (sentence: string): Blocked => new Blocked(`${sentence}.`);
