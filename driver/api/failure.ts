import { toolError } from '@prox-ops/operations/runtime/processes/toolError';
import { EXIT_CODES, ExitCode, messageOf } from '../run/exit';
import { recordOf } from '../run/record';
import type { RunRecord } from '../run/results';
import type { EndedCommand } from './commandProcess';
import { ProxOpsError } from './error';

/** Why a command has ended without its result. */
export function failureOf(command: string, ended: EndedCommand): ProxOpsError {
  const { events, error, stop } = ended;
  const record = recordOf(events);
  const exitCode = exitCodeOf(ended);

  const aborted = stop?.by === 'signal' ? abortedText(command, stop.reason) : undefined;
  const said = [aborted, error?.message ?? endingText(ended, record)].filter(Boolean).join('\n');
  const message = said || lastResort(command, ended, exitCode);
  const failure = new ProxOpsError(message, exitCode, findingsIn(ended, record, exitCode));
  const { by: stoppedBy, ...details } = stop ?? {};
  return Object.assign(failure, { record, stoppedBy, ...details });
}

/** Those of the command's error, of the nodes that have failed, of the run's end or of its plan: the first that has any. */
function findingsIn(
  { events, error }: EndedCommand,
  { nodes }: RunRecord,
  exitCode: ExitCode,
): ProxOpsError['findings'] {
  const failed = new Set(nodes.filter(({ done }) => !done).map(({ name }) => name));
  const sources = [
    error?.findings,
    events.flatMap((event) => (event.type === 'node.finished' && failed.has(event.node) ? (event.findings ?? []) : [])),
    events.findLast((event) => event.type === 'run.finished')?.findings,
    exitCode === ExitCode.blocked ? events.findLast((event) => event.type === 'preflight')?.blockers : [],
  ];
  return sources.find((findings) => findings?.length) ?? [];
}

export function abortedError(command: string, reason: unknown): ProxOpsError {
  const failure = new ProxOpsError(abortedText(command, reason), ExitCode.interrupted);
  return Object.assign(failure, { stoppedBy: 'signal', reason });
}

function abortedText(command: string, reason: unknown): string {
  // `abort()` without a reason makes one up, which says nothing.
  const isGiven = !(reason instanceof DOMException && reason.name === 'AbortError');
  return `${command}() has stopped, because its signal was aborted${isGiven ? ` (${messageOf(reason)})` : ''}.`;
}

function exitCodeOf({ code, stop }: EndedCommand): ExitCode {
  if (code === null && stop?.by === 'signal') return ExitCode.interrupted;
  return Object.values(ExitCode).find((known) => known === code && known !== ExitCode.ok) ?? ExitCode.error;
}

/** The last event only says how to continue, and a node's record says what went wrong. */
function endingText({ events }: EndedCommand, { nodes }: RunRecord): string {
  const failed = nodes.filter(({ done, message }) => !done && message !== undefined);
  const finished = events.findLast((event) => event.type === 'run.finished');
  const lines = [...failed.map(({ name, outcome, message }) => `${name}: ${outcome}. ${message}`), finished?.message];
  return lines.filter(Boolean).join('\n');
}

function lastResort(command: string, { signal, stderr, stop }: EndedCommand, exitCode: ExitCode): string {
  const again = 'Call it again: a run continues where it has ended.';
  if (signal) return `${command}() has not finished, because its process was ended by ${signal}. ${again}`;
  if (stop) return `${command}() has stopped, because ${stop.by} did not return true.`;
  const printed = toolError(stderr.join('\n'));
  return printed || `${command}() has ended with exit code ${exitCode}: ${EXIT_CODES[exitCode]}.`;
}
