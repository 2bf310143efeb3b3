import { warn } from '../../../tools/print';
import type { ReadableStack } from '../../engine/state/directRead';
import { UnresponsiveBucket } from '../../engine/locks/s3Files';
import { readableStack } from '../../engine/project/project';
import { CommandError, ExitCode } from '../../run/exit';
import { secrets } from '../../run/secretFilter';
import { type CommonOptions, projectFrom } from '../commands/options';
import { nextText, readSituation, recordedSituation, situationText } from './read';
import { dependsOnSituation, REACTIONS } from './table';
import { StackView } from '../../engine/view';

/** The command must not run in the situation of the cluster. */
export class Refused extends CommandError {}

/** The options with which a command must print its report, whatever the situation is. */
const WANTS_REPORT = ['json', 'out', 'wait'];

/**
 * Does what the table says for this command in the situation of the cluster.
 * @param note shows a sentence to the user. @throws Refused
 */
export async function checkSituation(
  stack: ReadableStack,
  command: string,
  options: object,
  note: (message: string) => void,
): Promise<void> {
  const row = REACTIONS[command];
  if (!row || !dependsOnSituation(command, options)) return;
  const view = new StackView(stack);
  const reading = row.fromState ? recordedSituation(view) : readSituation(view, row.unreachable !== undefined);
  const situation = await reading.catch((error: unknown) => {
    // The command would wait for that bucket once more. It meets every other problem, too, and reports it in its own words.
    if (error instanceof UnresponsiveBucket) throw error;
  });
  const reaction = situation && row[situation.kind];
  if (!situation || !reaction) return;
  const wantsReport = WANTS_REPORT.some((option) => option in options);
  if (reaction === 'notes' || (reaction === 'reports' && wantsReport)) return note(situationText(situation, command));
  const message = `This command cannot run, because ${situation.found}. ${nextText(situation)}`;
  // Scripts know exit code 1 for a stack without a cluster.
  throw new Refused(message, row.exitCode ?? (situation.kind === 'not built' ? ExitCode.error : ExitCode.blocked));
}

/** `checkSituation` before a command starts. Standard output stays free for its result. */
export function checkBeforeStart(command: string, options: CommonOptions): Promise<void> {
  const note = (message: string): void => warn(secrets.clean(message));
  return checkSituation(readableStack(projectFrom(options)), command, options, note);
}
