import { toolError } from '@prox-ops/operations/runtime/processes/toolError';
import { EXIT_CODES, ExitCode } from '../run/exit';
import type { EndedCommand } from './commandProcess';
import { ProxOpsError } from './error';
import type { RunEvent } from '../run/results';

/** Why a command has ended without its result. @param isAborted the script has asked it to stop. */
export function failureOf(command: string, ended: EndedCommand, isAborted: boolean): ProxOpsError {
  const { code, signal, events, error, stderr } = ended;
  if (code === null) {
    if (isAborted) return abortedError(command);
    const next = 'Call it again: a run continues where it has ended.';
    return new ProxOpsError(`${command}() has not finished, because its process was ended by ${signal}. ${next}`);
  }
  const exitCode = Object.values(ExitCode).find((known) => known === code && known !== ExitCode.ok) ?? ExitCode.error;
  const preflight = events.findLast((event) => event.type === 'preflight');
  const blockers = exitCode === ExitCode.blocked ? (preflight?.blockers as ProxOpsError['findings']) : [];
  const said = [error?.message, endingText(events), toolError(stderr.join('\n'))].find(Boolean);
  const message = said ?? `${command}() has ended with exit code ${code}: ${EXIT_CODES[exitCode]}.`;
  return new ProxOpsError(message, exitCode, error?.findings.length ? error.findings : blockers);
}

export function abortedError(command: string): ProxOpsError {
  return new ProxOpsError(`${command}() has stopped, because its signal was aborted.`, ExitCode.interrupted);
}

/** The last event only says how to continue, and that of a node says what went wrong. */
function endingText(events: RunEvent[]): string {
  const failed = ['refused', 'locked', 'restored', 'rolled back', 'unfinished'];
  const lines = events.flatMap((event) => {
    if (event.type === 'run.finished') return event.message ?? [];
    if (event.type !== 'node.finished' || !failed.includes(event.outcome)) return [];
    return `${event.node}: ${event.outcome}. ${event.message ?? ''}`.trim();
  });
  return lines.join('\n');
}
