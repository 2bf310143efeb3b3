import { lookupBy } from '@prox-ops/operations/runtime/lookup';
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

const eventsByNode = lookupBy<LoggedEvent>((event) => ('node' in event ? [`${event.type} ${event.node}`] : []));

/** The phases of each node on the time axis of the run, in the order in which the nodes started. */
export function runTimeline(report: RunReport, events: readonly LoggedEvent[]): Timeline {
  const start = Date.parse(report.startedAt);
  const length = Math.max(1, report.ms);
  const begun = report.nodes.filter(({ startedAt }) => startedAt !== undefined);
  begun.sort((left, right) => (left.startedAt ?? '').localeCompare(right.startedAt ?? ''));
  const spansOf = nodeSpans(report, events);
  const nodes = begun.map((node) => ({ name: node.name, spans: spansOf(node) }));
  const planned = Date.parse(events.find(({ type }) => type === 'run.started')?.at ?? report.startedAt);
  const busy = nodes.flatMap(({ spans }) => spans.map(intervalOf));
  const rest = [...gaps([start, planned], busy, 'plan'), ...gaps([planned, start + length], busy, 'Pulumi')];
  const lanes = [{ name: 'cluster', spans: rest }, ...nodes].map((lane) => ({ ...lane, start }));
  return timeline(lanes, length);
}

/** The phases of each node from its own start, on one axis, to compare the nodes. */
export function nodeTimelines(report: RunReport, events: readonly LoggedEvent[]): Timeline {
  const spansOf = nodeSpans(report, events);
  const begun = report.nodes
    .filter(({ spans }) => spans.length > 0)
    .map((node) => ({ name: node.name, start: Date.parse(node.startedAt ?? ''), spans: spansOf(node) }));
  const length = Math.max(1, ...begun.flatMap(({ start, spans }) => spans.map((span) => intervalOf(span)[1] - start)));
  return timeline(begun, length);
}

function timeline(lanes: { name: string; start: number; spans: Timed[] }[], length: number): Timeline {
  const rows = lanes.map(({ name, start, spans }) => ({ name, bars: spans.map((span) => bar(span, start, length)) }));
  return { rows, ticks: ticks(length) };
}

/** Gives the phases of a node and the time between them, in order. */
export function nodeSpans(
  { nodes, endedAt }: RunReport,
  events: readonly LoggedEvent[],
): (node: NodeReport) => Timed[] {
  const ofAll = nodes.flatMap(({ spans }) => spans.map(intervalOf));
  return ({ name, role, spans }) => {
    const timesOf = (type: string): number[] =>
      eventsByNode(events, [`${type} ${name}`]).map(({ at }) => Date.parse(at));
    const ends = timesOf('node.finished');
    const turns = timesOf('node.started').map((from, index): Interval => [from, ends[index] ?? Date.parse(endedAt)]);
    const own = spans.map((span) => ({ ...span, phase: shownPhase(span.phase, role) }));
    const known = [...own, ...turns.flatMap((turn) => gaps(turn, ofAll, 'Pulumi'))];
    const all = [...known, ...turns.flatMap((turn) => gaps(turn, known.map(intervalOf), 'other nodes'))];
    return all.sort((left, right) => left.startedAt.localeCompare(right.startedAt));
  };
}

/** The parts of an interval that none of the busy ones covers. */
function gaps([start, end]: Interval, busy: Interval[], phase: Timed['phase']): Timed[] {
  const within = busy.filter((one) => one[0] <= end && one[1] >= start).sort(([left], [right]) => left - right);
  let from = start;
  return [...within, [end, end] as const].flatMap(([begins, ends]) => {
    const gap = { phase, startedAt: new Date(from).toISOString(), ms: begins - from };
    from = Math.max(from, ends);
    return gap.ms < SHORTEST_GAP ? [] : { ...gap, state: 'finished' };
  });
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
