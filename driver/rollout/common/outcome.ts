import type { Ending } from '@prox-ops/operations/procedure/changeNodes';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { RunEvent } from '../../run/events';
import { CommandError, ExitCode, StoppedBeforeChange, withExtent } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import type { OutOfTime } from './deadline';

/** How a roll has ended. */
export interface Result {
  exitCode: ExitCode;
  outcome: Extract<RunEvent, { type: 'run.finished' }>['outcome'];
  message?: string;
  /** Of the error that has stopped it. */
  findings?: readonly Finding[];
}

export function stopped(exitCode: ExitCode, message?: string): Result {
  return { outcome: 'stopped', exitCode, ...(message !== undefined && { message }) };
}

/** @throws the error if it is a defect. */
export function stoppedBy(error: unknown, log: RunLog): Result {
  if (!(error instanceof CommandError)) throw error;
  const isRefusal = error instanceof StoppedBeforeChange;
  const result = stopped(error.exitCode, isRefusal ? withExtent(error.message, log.hasChanged()) : error.message);
  return error.findings.length > 0 ? { ...result, findings: error.findings } : result;
}

export function outOfTime({ isFinal, message }: OutOfTime): Result {
  return isFinal ? stopped(ExitCode.blocked, message) : { outcome: 'paused', exitCode: ExitCode.ok, message };
}

const EXIT_CODES: Record<Ending | 'under way', ExitCode> = {
  changed: ExitCode.ok,
  refused: ExitCode.blocked,
  locked: ExitCode.held,
  restored: ExitCode.restored,
  'rolled back': ExitCode.restored,
  unfinished: ExitCode.outOfService,
  'under way': ExitCode.outOfService,
};

/** The exit code of every command that changes nodes. @param signal Ctrl-C, which counts if it has prevented the change. */
export function exitCodeOf(ending: keyof typeof EXIT_CODES, signal?: AbortSignal): ExitCode {
  const isUnchanged = ending === 'refused' || ending === 'locked' || ending === 'restored';
  return isUnchanged && signal?.aborted ? ExitCode.interrupted : EXIT_CODES[ending];
}

/** What to do after a node did not get its new settings. @param done how many changes of the run have succeeded. */
export function afterSettings(exitCode: ExitCode, name: string, done: number, command: string): string {
  const others = done === 0 ? 'no other node was changed' : 'no further node was changed';
  if (exitCode === ExitCode.outOfService)
    return `The change of ${name} is not finished, and ${others}. Fix the cause, then run ${proxOps('roll')}`;
  // The cause need not be in the stack file: Proxmox may have locked the VM, for example.
  if (exitCode === ExitCode.restored)
    return `${name} has its previous settings again, and ${others}. Fix the cause, then run ${proxOps(command)}`;
  return `${name} keeps its settings, and ${others}. To continue: ${proxOps(command)}`;
}
