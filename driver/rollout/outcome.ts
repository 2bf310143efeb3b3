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
