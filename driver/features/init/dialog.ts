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
  for (let attempt = 1; attempt < ATTEMPTS && dialog.interactive === true && given === undefined; attempt += 1) {
    try {
      return await ask();
    } catch (error) {
      if (!(error instanceof Blocked)) throw error;
      dialog.report(error.message);
    }
  }
  return ask();
}

export const refused = (sentence: string): Blocked => new Blocked(`${sentence}.`);
