import { once } from 'node:events';
import { createInterface, type Interface } from 'node:readline/promises';
import { Writable } from 'node:stream';
import { readSavedBytes, savedTextOf, Unreadable } from '../../config/reading/textFile';
import { pastedToken } from '../../config/values/secretKeys';
import { withoutControlCharacters, warn, wrapped } from '../../tools/print';
import { passphrasesIn } from '../migrations/passphrases';
import { CommandError, ExitCode, orFail, StoppedBeforeChange } from '../run/exit';
import { keepOutOfGit, keepRedirectionOutOfGit } from '../run/outOfGit';
import { callingScript } from '../run/script';
import { secrets } from '../run/secretFilter';
import type { RunSession } from '../run/session';

const NO_TERMINAL = 'There is no terminal to ask at. Pass --yes to confirm.';
const NO_CALLBACK = 'The script cannot be asked. Pass the option confirm to answer this.';

/** Whether someone can answer a confirmation prompt: a person at a terminal, or a script with `confirm`. */
export function canAsk(): boolean {
  return callingScript()?.has('confirm') ?? process.stdin.isTTY === true;
}

/** @throws CommandError without --yes and without a terminal to ask at. */
export function requireTerminal(yes = false): void {
  if (!yes && !canAsk()) throw new StoppedBeforeChange(NO_TERMINAL);
}

/**
 * Asks the user to type a word, unless `--yes` was passed. A mistyped `yes` is asked again; a wrong name is not.
 * @returns false for any other answer.
 * @throws CommandError without a terminal.
 */
export async function confirmed(question: string, word: string, yes = false): Promise<boolean> {
  if (yes) return true;
  const script = callingScript();
  if (!canAsk()) throw new StoppedBeforeChange(`${question} ${script ? NO_CALLBACK : NO_TERMINAL}`);
  if (script) return (await script.ask('confirm', secrets.clean(question))) === undefined;
  const ask = (text: string): Promise<string> =>
    readAnswer(createInterface({ input: process.stdin, output: process.stdout }), text);
  let answer = await ask(`${wrapped(question)}\nType '${word}': `);
  if (word !== 'yes') {
    if (answer !== word)
      warn(`Stopped, because you did not type '${word}'. To confirm, run the command again and type that.`);
    return answer === word;
  }
  while (!/^(yes|no?|)$/i.test(answer)) answer = await ask("Type 'yes' or 'no': ");
  return answer.toLowerCase() === word;
}

/** Asks for `yes` in the middle of a run, whose view pauses meanwhile. */
export function askIn({ aside }: RunSession, yes?: boolean): (question: string) => Promise<boolean> {
  return (question) => aside(() => confirmed(question, 'yes', yes));
}

/** @throws CommandError after Ctrl-C or Ctrl-D, or if the terminal was closed. */
export async function readAnswer(lines: Interface, question: string): Promise<string> {
  const closed = once(lines, 'close').then(() => undefined);
  const answer = await Promise.race([lines.question(question), closed]).catch(() => undefined);
  lines.close();
  if (answer === undefined) throw new StoppedBeforeChange('Stopped.', ExitCode.interrupted);
  return answer.trim();
}

/**
 * Asks a question. @param hidden does not show what the user types.
 * @returns the default for an empty answer, and without a terminal.
 */
export async function answerTo(
  question: string,
  { default: proposed, hidden = false }: { default?: string; hidden?: boolean } = {},
): Promise<string | undefined> {
  if (!process.stdin.isTTY) return proposed;
  process.stdout.write(
    `${wrapped(withoutControlCharacters(`${question}${proposed === undefined ? '' : ` [${proposed}]`}:`))} `,
  );
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output: hidden ? silent : process.stdout, terminal: hidden });
  const answer = await readAnswer(lines, '');
  if (hidden) process.stdout.write('\n');
  return answer === '' ? proposed : answer;
}

/**
 * Reads a secret, without the newline at its end. @param file `-`: standard input. @param option for the message.
 * @throws CommandError without one.
 */
export function secretFrom(file: string, option: string): string {
  return secretIn(bytesOfSecret(file, option), option);
}

/** The passphrases to try for an archive. @throws CommandError without one. */
export function passphrasesFrom(file: string, option: string): string[] {
  const bytes = bytesOfSecret(file, option);
  return passphrasesIn(bytes, () => secretIn(bytes, option));
}

const SECRET = 'a file with a secret';

function bytesOfSecret(file: string, option: string): Buffer {
  const bytes = orFail(Unreadable, () => readSavedBytes(file === '-' ? '/dev/stdin' : file, SECRET), `${option}: `);
  if (file === '-') keepRedirectionOutOfGit(0);
  else keepOutOfGit(file);
  return bytes;
}

function secretIn(bytes: Buffer, option: string): string {
  const secret = pastedToken(orFail(Unreadable, () => savedTextOf(bytes, SECRET), `${option}: `).trim());
  secrets.addToken(secret);
  if (secret !== '') return secret;
  throw new CommandError(`${option}: expected ${SECRET}, found an empty file.`);
}
