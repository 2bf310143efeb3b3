import { actor } from './actor';
import { ExitCode, exitCodeOfError, messageOf, StoppedBeforeChange, endingOf } from './exit';
import { findingsField } from './publishedFindings';
import type { RunLog } from './runLog';
import { findingsOf } from '@prox-ops/operations/runtime/findings/refusal';

/** The context of a running command that changes something. */
export interface RunSession {
  runId: string;
  holder: string;
  log: RunLog;
  signal: AbortSignal;
  /** Pauses the live view while `act` uses the terminal, for example to ask a question. */
  aside: <T>(act: () => Promise<T>) => Promise<T>;
}

/** Logs who has started which command, and why. */
export function logOpened(
  log: RunLog,
  command: string,
  stack: string,
  { reason, ...options }: { reason?: string },
  words: string[] = [],
): void {
  log.emit({ type: 'run.opened', command, stack, actor: actor(), arguments: words, options, reason });
}

/** Logs how the run ended, also after an unexpected error. @param act may end with the sentences of a successful run. */
export async function withFinishedEvent(
  log: RunLog,
  act: () => Promise<ExitCode | { done: string }>,
): Promise<ExitCode> {
  const started = Date.now();
  const hasLogged = (type: string): boolean => log.events.some((event) => event.type === type);
  const finish = (
    outcome: 'done' | 'stopped' | 'failed',
    exitCode: ExitCode,
    message?: string,
    error?: unknown,
  ): void => {
    if (hasLogged('run.finished')) return;
    log.emit({
      type: 'run.finished',
      outcome,
      ms: Date.now() - started,
      exitCode,
      message,
      ...findingsField(findingsOf(error)),
    });
  };
  try {
    const ending = await act();
    const [exitCode, message] = typeof ending === 'number' ? [ending] : [ExitCode.ok, ending.done];
    finish(exitCode === ExitCode.ok ? 'done' : 'stopped', exitCode, message);
    return exitCode;
  } catch (error) {
    // Ctrl-C also ends the programs that the run waits for, and they report that as an error.
    if (exitCodeOfError(error) === ExitCode.error && hasLogged('run.interrupted') && !hasLogged('run.finished')) {
      const message = `The run stopped before its end. To continue, run the same command again.\nIts last step reported: ${messageOf(error)}`;
      finish('stopped', ExitCode.interrupted, message);
      return ExitCode.interrupted;
    }
    if (error instanceof StoppedBeforeChange) error.followsChanges = log.hasChanged();
    finish('failed', exitCodeOfError(error), endingOf(error), error);
    throw error;
  }
}

/** Runs a step that concerns the whole cluster, and logs its start and duration. */
export async function stage<T>(log: RunLog, name: string, act: () => Promise<T>): Promise<T> {
  log.emit({ type: 'stage.started', stage: name });
  const began = Date.now();
  const result = await act();
  log.emit({ type: 'stage.finished', stage: name, ms: Date.now() - began });
  return result;
}
