import type { RunEvent } from './events';
import { isSuccess } from './outcomes';
import type { NodeRecord, RunRecord } from './results';

/** A node's record while the events are read. */
interface Tally extends Omit<NodeRecord, 'done'> {
  /** Its confirmed changes that have not succeeded yet. */
  open: number;
  /** A change of it has failed. What follows is the way back, and completes no change. */
  hasFailed?: true;
  /** Its plan is to go back. For any other node, `rolled back` is a failure. */
  goesBack?: boolean;
}

/**
 * What a run has done so far, from its events. The exit code, the advice to continue, the summary and a script's result all
 * come from this record, so they cannot disagree. It also works for a run that was killed.
 */
export function recordOf(events: readonly RunEvent[]): RunRecord {
  const tallies = new Map<string, Tally>();
  const tallyOf = (name: string): Tally => {
    const tally = tallies.get(name) ?? { name, role: '', outcome: 'not started', open: 0 };
    tallies.set(name, tally);
    return tally;
  };
  let differing: string[] = [];
  for (const event of events)
    if (event.type === 'run.planned') differing = event.nodes;
    else if (event.type === 'run.started')
      for (const { name, role, actions = [] } of event.nodes) {
        const goesBack = event.command === 'rollback' || actions.includes('roll back');
        Object.assign(tallyOf(name), { role, open: Math.max(1, actions.length), goesBack });
      }
    else if (event.type === 'node.started') tallyOf(event.node).outcome = 'under way';
    else if (event.type === 'node.finished') noteEnd(tallyOf(event.node), event);
  const nodes = [...tallies.values()].map(({ name, role, outcome, message, open, hasFailed }): NodeRecord => {
    return { name, role, outcome, done: open <= 0 && !hasFailed, ...(message !== undefined && { message }) };
  });
  const unfinished = nodes.filter(({ done }) => !done).map(({ name }) => name);
  return { nodes, remaining: [...unfinished, ...differing.filter((name) => !tallies.has(name))] };
}

function noteEnd(tally: Tally, { outcome, message }: Extract<RunEvent, { type: 'node.finished' }>): void {
  // A rollback that could not start leaves the node as its failed change has left it.
  const isStillOut = tally.hasFailed && (outcome === 'refused' || outcome === 'locked');
  tally.outcome = isStillOut ? 'unfinished' : outcome;
  if (message !== undefined) tally.message = message;
  if (outcome === 'unfinished' || (outcome === 'rolled back' && !tally.goesBack)) tally.hasFailed = true;
  if (isSuccess(outcome) || outcome === 'rolled back') tally.open -= 1;
}

/** Worst first. */
const FAILURES = ['under way', 'unfinished', 'restored', 'rolled back', 'locked', 'refused'] as const;

/** The worst that has happened to a node. Undefined while each change has succeeded. */
export function failureIn({ nodes }: RunRecord): (typeof FAILURES)[number] | undefined {
  return FAILURES.find((failure) => nodes.some(({ outcome, done }) => outcome === failure && !done));
}
