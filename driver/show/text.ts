import { counted, named } from '@prox-ops/operations/runtime/words';
import type { LoggedEvent, RunNode } from '../run/events';
import { type NodeVersions, shownOutcome } from './direction';
import { byCause, type ShownFinding } from '../run/findingGroups';
import { findingLines, loggedWarnings, preflightLine } from './findings';
import { signLines } from './signs';
import { fluxLine } from './flux';
import { duration, fromTo } from '../run/format';
import { ExitCode } from '../run/exit';
import type { Phase } from '../run/phases';

/** What Pulumi has done in the phases that print nothing themselves. */
export const PHASE_RESULTS: Partial<Record<Phase, string>> = {
  'delete VM': 'its VM was deleted',
  'create VM': 'its new VM was created',
};

/**
 * Formats an event without its time; undefined for events that only the live view shows.
 * @param isNew false for a warning that was already shown.
 * @param nodes those of the run.
 */
export function eventText(
  event: LoggedEvent,
  isNew: (warning: ShownFinding) => boolean = () => true,
  nodes: readonly NodeVersions[] = [],
): string | undefined {
  switch (event.type) {
    case 'run.opened':
      return `${event.actor.name} runs ${event.command} on the stack ${event.stack} (run ${event.run})${because(event.reason)}`;
    case 'run.started':
      // It checks them all, and starts only those that are off.
      if (event.command === 'start') return `checking ${counted(event.nodes.length, 'node')}`;
      return `${counted(event.nodes.length, 'node')} to change${parallelText(event.parallel)}${replacedText(event.nodes)}`;
    case 'run.reconciled':
      return event.what;
    case 'run.interrupted':
      return event.message;
    case 'preflight':
      // Leaves out blockers: the error that follows lists them.
      return [preflightLine(event), ...byCause(loggedWarnings(event).filter(isNew)).flatMap(findingLines)].join('\n');
    case 'prepare.started':
      return 'prepare: creating the templates and images that the nodes need';
    case 'prepare.finished':
      return `prepare: done in ${duration(event.ms)}`;
    case 'batch.started':
      return `${event.nodes.join(', ')}: replaced at the same time (up to ${event.limit} workers)`;
    case 'run.planned':
    case 'plan.values':
    case 'stage.started':
    case 'phase.started':
    case 'data.copied':
      return undefined;
    case 'stage.finished':
      return `${event.stage}: done in ${duration(event.ms)}`;
    case 'flux':
      return fluxLine(event.objects);
    case 'node.started':
      return `${event.node} (${event.index + 1} of ${event.of}): ${event.changes?.join('; ') || `Talos ${fromTo(event.from, event.to)}`}`;
    case 'phase.finished':
      return `${event.node}: ${PHASE_RESULTS[event.phase] ?? `the step '${event.phase}' ended`} after ${duration(event.ms)}`;
    case 'rollback.started':
      // The reason was shown when the node failed.
      return `${event.node}: rolling back to ${event.from === event.to ? 'its previous release' : `Talos ${event.to}`}`;
    case 'progress':
      return event.node === undefined ? event.message : `${event.node}: ${event.message}`;
    case 'node.signs':
      return signLines(event.signs).join('\n');
    case 'node.finished':
      return [`${event.node}: ${nodeEndText(event, nodes)}`, event.message].filter(Boolean).join('\n');
    case 'notice':
      return `${event.subject}: ${event.message}`;
    case 'run.finished':
      // The reason of a failure is in the error that follows on the terminal.
      return `${outcomeText(event)}${because(event.outcome === 'failed' ? undefined : event.message)}`;
  }
}

function nodeEndText(
  { node, outcome, ms, message }: Extract<LoggedEvent, { type: 'node.finished' }>,
  nodes: readonly NodeVersions[],
): string {
  if (outcome === 'refused' || outcome === 'locked') return 'not changed';
  const versions = nodes.find(({ name }) => name === node);
  if (outcome !== 'unfinished') return `${shownOutcome({ ...versions, outcome })} in ${duration(ms)}`;
  // Without a message, the reason is that of the whole run, and may be no failure of this node.
  return `${message === undefined ? 'not finished' : 'the change has failed'} after ${duration(ms)}`;
}

export function outcomeText({ outcome, ms, exitCode }: { outcome: string; ms: number; exitCode?: number }): string {
  if (outcome === 'nothing to do') return `${outcome} (checked in ${duration(ms)})`;
  if (outcome === 'failed' && (exitCode === ExitCode.blocked || exitCode === ExitCode.held)) return 'refused';
  if (outcome === 'done') return `done in ${duration(ms)}`;
  return ms < 1000 ? outcome : `${outcome} after ${duration(ms)}`;
}

/** With --yes, no question has said so. */
function replacedText(nodes: RunNode[]): string {
  const replaced = nodes.filter(({ actions = [] }) => actions.includes('replace') || actions.includes('roll back'));
  return replaced.length === 0 ? '' : `, with a new VM for ${named(replaced.map(({ name }) => name))}`;
}

/** Shown with every run that may replace several workers at once. */
export function parallelText(parallel: number | undefined): string {
  return parallel === undefined ? '' : `, up to ${parallel} workers at the same time`;
}

function because(text: string | undefined): string {
  return text === undefined ? '' : `: ${text}`;
}
