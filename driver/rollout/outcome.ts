import type { Ending } from '@prox-ops/operations/procedure/changeNodes';
import { ExitCode } from '../run/exit';

const EXIT_CODES: Record<Ending, ExitCode> = {
  changed: ExitCode.ok,
  refused: ExitCode.blocked,
  locked: ExitCode.held,
  restored: ExitCode.restored,
  'rolled back': ExitCode.restored,
  unfinished: ExitCode.outOfService,
};

/** The exit code of every command that changes nodes. @param signal Ctrl-C, which counts if it has prevented the change. */
export function exitCodeOf(ending: Ending, signal?: AbortSignal): ExitCode {
  const isUnchanged = ending === 'refused' || ending === 'locked' || ending === 'restored';
  return isUnchanged && signal?.aborted ? ExitCode.interrupted : EXIT_CODES[ending];
}

/** What to do after a node did not get its new settings. @param done how many changes of the run have succeeded. */
export function afterSettings(exitCode: ExitCode, name: string, done: number, command: string): string {
  const others = done === 0 ? 'no other node was changed' : 'no further node was changed';
  if (exitCode === ExitCode.outOfService)
    return `The change of ${name} is not finished, and ${others}. Fix the cause, then: prox-ops roll`;
  if (exitCode === ExitCode.restored)
    return `${name} has its previous settings again, and ${others}. Correct the stack file, then: prox-ops ${command}`;
  return `${name} keeps its settings, and ${others}. To continue: prox-ops ${command}`;
}
