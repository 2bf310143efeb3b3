import { randomUUID } from 'node:crypto';
import { appendFileSync, readFileSync } from 'node:fs';
import { CommandError } from '../../../run/exit';
import { secrets } from '../../../run/secretFilter';

/** The pull request that started the job. @throws CommandError if there is none. */
export function pullRequestNumber(): number {
  const path = process.env.GITHUB_EVENT_PATH ?? '';
  const event = path === '' ? {} : (JSON.parse(readFileSync(path, 'utf8')) as { pull_request?: { number?: unknown } });
  const number = event.pull_request?.number;
  if (typeof number === 'number') return number;
  throw new CommandError(
    'Found no pull request in GITHUB_EVENT_PATH. Run this command in a job that a pull request started.',
  );
}

/** Sets outputs for later steps and jobs. Does nothing outside of a job. */
export function setOutputs(outputs: Record<string, string>): void {
  const { GITHUB_OUTPUT } = process.env;
  if (!GITHUB_OUTPUT) return;
  // A random delimiter: with a known one, a value with several lines could set other outputs.
  const end = `end-${randomUUID()}`;
  for (const [name, value] of Object.entries(outputs))
    appendFileSync(GITHUB_OUTPUT, `${name}<<${end}\n${value}\n${end}\n`);
}

/** Adds to the summary of the step. Does nothing outside of a job. */
export function addSummary(markdown: string): void {
  const { GITHUB_STEP_SUMMARY } = process.env;
  if (GITHUB_STEP_SUMMARY) appendFileSync(GITHUB_STEP_SUMMARY, secrets.clean(`${markdown.trimEnd()}\n\n`));
}
