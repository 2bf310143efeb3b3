import { seconds } from './report';

interface PhaseEvent {
  type: string;
  at: string;
  phase?: string;
  ms?: number;
}

export interface TimeAway {
  /** From the start of the drain to the end of the uncordon. */
  ms: number;
  drain: number;
  /** The phases in between, with their times. */
  text: string;
}

/** @param output of `prox-ops roll --json` for one node. */
export function timeAway(output: string): TimeAway {
  const events = output.split('\n').flatMap((line) => (line.startsWith('{') ? (JSON.parse(line) as PhaseEvent) : []));
  const first = events.findIndex(({ type, phase }) => type === 'phase.started' && phase === 'drain');
  const last = events.findIndex(({ type, phase }) => type === 'phase.finished' && phase === 'uncordon');
  if (first < 0 || last < 0) throw new Error(`expected a drain and an uncordon, found: ${output}`);
  const phases = events.slice(first, last + 1).filter(({ type }) => type === 'phase.finished');
  return {
    ms: Date.parse(events[last]!.at) - Date.parse(events[first]!.at),
    drain: phases[0]?.ms ?? NaN,
    text: phases.map(({ phase, ms = 0 }) => `${phase} ${seconds(ms)}`).join(', '),
  };
}
