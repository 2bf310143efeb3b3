import type { LoggedEvent } from '../../run/events';
import { shownPhase, type Phase } from '../../run/phases';
import type { NodeReport, RunReport, Span } from '../../run/runReport';

/** Time outside the phases. plan: until the plan is confirmed. Pulumi: the engine starts, or records a result. */
type Timed = Omit<Span, 'phase'> & { phase: Phase | 'plan' | 'Pulumi' | 'other nodes' };
type Interval = [from: number, to: number];

/** A bar. Position and width are percentages of the axis. */
export interface Bar {
  left: number;
  width: number;
  phase: Timed['phase'];
  state: Span['state'];
  ms: number;
}

export interface Timeline {
  rows: { name: string; bars: Bar[] }[];
  /** `ms` counts from the start of the axis. */
  ticks: { left: number; ms: number }[];
}

/** Minimum width of a visible bar, in percent. */
const NARROWEST = 0.15;
/** Usual distances between ticks, in seconds. */
const STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 14_400, 28_800, 86_400];
const MOST_TICKS = 10;
/** Milliseconds. */
const SHORTEST_GAP = 100;

/** The phases of each node on the time axis of the run, in the order in which the nodes started. */
export function runTimeline(report: RunReport, events: readonly LoggedEvent[]): Timeline {
  const start = Date.parse(report.startedAt);
  const length = Math.max(1, report.ms);
  const begun = report.nodes.filter(({ startedAt }) => startedAt !== undefined);
  begun.sort((left, right) => (left.startedAt ?? '').localeCompare(right.startedAt ?? ''));
  const nodes = begun.map((node) => ({ name: node.name, spans: spansOf(node, report, events) }));
  const planned = Date.parse(events.find(({ type }) => type === 'run.started')?.at ?? report.startedAt);
  const busy = nodes.flatMap(({ spans }) => spans);
  const rest = [...gaps([start, planned], busy, 'plan'), ...gaps([planned, start + length], busy, 'Pulumi')];
  const lanes = [{ name: 'cluster', spans: rest }, ...nodes].map((lane) => ({ ...lane, start }));
  return timeline(lanes, length);
}

/** The phases of each node from its own start, on one axis, to compare the nodes. */
export function nodeTimelines(report: RunReport, events: readonly LoggedEvent[]): Timeline {
  const begun = report.nodes
    .filter(({ spans }) => spans.length > 0)
    .map((node) => ({
      name: node.name,
      start: Date.parse(node.startedAt ?? ''),
      spans: spansOf(node, report, events),
    }));
  const length = Math.max(1, ...begun.flatMap(({ start, spans }) => spans.map((span) => intervalOf(span)[1] - start)));
  return timeline(begun, length);
}

function timeline(lanes: { name: string; start: number; spans: Timed[] }[], length: number): Timeline {
  const rows = lanes.map(({ name, start, spans }) => ({ name, bars: spans.map((span) => bar(span, start, length)) }));
  return { rows, ticks: ticks(length) };
}

/** The phases of a node and the time between them, in order. */
export function spansOf(node: NodeReport, { nodes, endedAt }: RunReport, events: readonly LoggedEvent[]): Timed[] {
  const timesOf = (type: LoggedEvent['type']): number[] =>
    events.flatMap((one) => (one.type === type && 'node' in one && one.node === node.name ? Date.parse(one.at) : []));
  const ends = timesOf('node.finished');
  const turns = timesOf('node.started').map((from, index): Interval => [from, ends[index] ?? Date.parse(endedAt)]);
  const own = node.spans.map((span) => ({ ...span, phase: shownPhase(span.phase, node.role) }));
  const ofAll = nodes.flatMap(({ spans }) => spans);
  const known = [...own, ...turns.flatMap((turn) => gaps(turn, ofAll, 'Pulumi'))];
  return inOrder([...known, ...turns.flatMap((turn) => gaps(turn, known, 'other nodes'))]);
}

/** The parts of an interval that no span covers. */
function gaps([start, end]: Interval, spans: Timed[], phase: Timed['phase']): Timed[] {
  let from = start;
  return [...inOrder(spans).map(intervalOf), [end, end] as const].flatMap(([begins, ends]) => {
    const gap = { phase, startedAt: new Date(from).toISOString(), ms: Math.min(begins, end) - from };
    from = Math.max(from, ends);
    return gap.ms < SHORTEST_GAP ? [] : { ...gap, state: 'finished' };
  });
}

function inOrder(spans: Timed[]): Timed[] {
  return spans.toSorted((left, right) => left.startedAt.localeCompare(right.startedAt));
}

function intervalOf({ startedAt, ms }: Timed): Interval {
  return [Date.parse(startedAt), Date.parse(startedAt) + ms];
}

function bar({ phase, state, ms, startedAt }: Timed, start: number, length: number): Bar {
  const width = Math.min(100, Math.max(NARROWEST, (ms / length) * 100));
  const left = Math.max(0, ((Date.parse(startedAt) - start) / length) * 100);
  // Keep the last bar within the axis.
  return { left: Math.min(left, 100 - width), width, phase, state, ms };
}

function ticks(length: number): Timeline['ticks'] {
  const step = (STEPS.find((seconds) => length / (seconds * 1000) <= MOST_TICKS) ?? length / 10_000) * 1000;
  const count = Math.floor(length / step);
  return Array.from({ length: count + 1 }, (_, index) => ({ ms: index * step, left: ((index * step) / length) * 100 }));
}
