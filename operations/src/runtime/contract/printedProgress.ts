import { orUndefined } from '../errors.js';
import { type Progress, type ProgressKind, progressLine } from './progress.js';
import { type Environment, runContext } from './runContext.js';

const DATA = 'prox-ops-progress ';

/** Pulumi shows every line, so these help a person to skip the unimportant ones. */
const BULLETS: Partial<Record<ProgressKind, string>> = { routine: '· ', wait: '… ' };

/** The engine passes on only printed lines. The driver gets one line of JSON, and a direct `pulumi up` gets the words. */
export function printedProgress(progress: Progress, env: Environment = process.env): string {
  if (runContext(env).command?.name !== undefined) return DATA + JSON.stringify(progress);
  return ((progress.kind && BULLETS[progress.kind]) ?? '') + progressLine(progress);
}

/** The reverse, for any output of the engine. */
export function progressIn(output: string): Progress[] {
  const lines = output.split('\n').filter((line) => line.startsWith(DATA));
  return lines.flatMap((line) => orUndefined(() => JSON.parse(line.slice(DATA.length)) as Progress) ?? []);
}
