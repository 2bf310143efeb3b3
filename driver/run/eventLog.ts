import { EVENT } from '@prox-ops/operations/migrations/events';
import { migrate, NewerFormat } from '@prox-ops/operations/migrations/format';
import { isMapping } from '@prox-ops/operations/runtime/values';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { existsSync, readFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { recordedEvent, runEvent, type LoggedEvent } from './events';
import { CommandError, orFail } from './exit';
import { runsDirectory } from './runLog';

const ENDING = '.jsonl';

/** Ids of the project's runs, oldest first. */
export async function runIds(project: string): Promise<string[]> {
  try {
    const files = await readdir(runsDirectory(project));
    return files
      .filter((name) => name.endsWith(ENDING))
      .map((name) => basename(name, ENDING))
      .sort();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** The events of a run. Default: the latest run. @throws CommandError if the run does not exist. */
export async function runEvents(project: string, id?: string): Promise<LoggedEvent[]> {
  const run = id ?? (await runIds(project)).at(-1);
  if (run === undefined) throw new CommandError(`No runs yet: ${runsDirectory(project)} has no event log.`);
  const path = join(runsDirectory(project), `${run}${ENDING}`);
  if (run === basename(run) && existsSync(path)) return parseEvents(readFileSync(path, 'utf8'), `run ${run}`);
  const known = (await runIds(project)).slice(-5).join(', ');
  throw new CommandError(`No run ${run}. Latest runs: ${known || 'none'}. To list all: npx prox-ops report --list`);
}

/**
 * Reads an event log. Skips event types of newer releases, and lines that are incomplete after a crash.
 * @throws CommandError for a newer version or an invalid event.
 */
export function parseEvents(text: string, name: string): LoggedEvent[] {
  return text.split('\n').flatMap((line, index) => {
    const stored = orUndefined((): unknown => JSON.parse(line));
    if (!isMapping(stored)) return [];
    const value = orFail(NewerFormat, () => migrate(EVENT, stored, stored.v).data, `${name}: `);
    if (!TYPES.has(String(value.type))) return [];
    const result = recordedEvent.safeParse(value);
    if (result.success) return [result.data];
    const [issue] = result.error.issues;
    throw new CommandError(`${name}: line ${index + 1}: ${issue?.path.join('.') ?? ''}: ${issue?.message ?? ''}`);
  });
}

const TYPES = new Set<string>(runEvent.options.map((option) => option.shape.type.value));
