import type { ReplicasToMove } from '@prox-ops/operations/storage/backend';
import { z } from 'zod';
import { sum } from 'es-toolkit/math/sum';
import { sumBy } from 'es-toolkit/math/sumBy';
import { median } from 'es-toolkit/math/median';
import { counted } from '@prox-ops/operations/runtime/words';
import type { Project } from '../engine/project/project';
import { StackNote } from '../engine/state/stackNote';
import { ALL_PHASES } from '../run/phases';
import { reportOf, type NodeReport } from '../run/runReport';
import { runEvents, runIds } from '../run/eventLog';
import type { PlannerChange } from '../../config/planner/change';
import type { LoggedEvent } from '../run/events';
import type { RunOutcome } from '../run/outcomes';
import { bytesText, duration } from '../run/format';

/** The outcome of each action that succeeds. */
export const SUCCESS: Record<PlannerChange['action'], RunOutcome> = {
  replace: 'replaced',
  upgrade: 'upgraded',
  kubernetes: 'updated',
  apply: 'configured',
  drain: 'configured',
  reboot: 'rebooted',
  restart: 'restarted',
  'roll back': 'rolled back',
  finish: 'finished',
  add: 'added',
  remove: 'removed',
};

const MEASURED = ['replaced', 'upgraded', 'updated', 'configured', 'rebooted', 'restarted'] as const;

/** The measured phases of a node's replacement or in-place update in an earlier run. */
const measuredReplacement = z.object({
  run: z.string(),
  role: z.string(),
  outcome: z.enum(MEASURED),
  /** Milliseconds of each phase. */
  phases: z.partialRecord(z.enum(ALL_PHASES), z.number()),
  /** Milliseconds outside its phases, mostly Pulumi's. Undefined in a batch, and in the notes of 0.9.0 and earlier. */
  outsidePhases: z.number().exactOptional(),
  /** Bytes of the replicas that it moved. Undefined when unknown. */
  bytes: z.number().exactOptional(),
  /** Seconds that it was watched. They are a part of its phases. */
  watch: z.number().exactOptional(),
});
export type MeasuredReplacement = z.infer<typeof measuredReplacement>;

export interface ExpectedDuration {
  /** Milliseconds. Undefined without a comparable earlier run. */
  ms?: number;
  /** Describes how the duration was estimated. */
  basis: string;
}

/** Only the newest runs count: older ones had other hardware and other data. */
const NEWEST_RUNS = 20;

/** Event logs stay on their machine, and a timer's runs with nothing to do soon fill the newest ones. */
function shared(project: Pick<Project, 'directory' | 'stackName'>): StackNote<MeasuredReplacement[]> {
  return new StackNote(project, 'durations', z.array(measuredReplacement), { mayBeLocal: true });
}

/**
 * Reads the newest run logs of this stack, and the durations next to its state. Skips what it cannot read: a plan does not
 * depend on them.
 */
export async function readHistory(directory: string, stack: string): Promise<MeasuredReplacement[]> {
  const own = (await runLogs(directory, NEWEST_RUNS)).flatMap((events) => measured(events, stack));
  try {
    return merged(own, (await shared({ directory, stackName: stack }).read()) ?? []);
  } catch {
    return own;
  }
}

/** Adds the nodes that a run has finished so far to the durations next to the state. */
export async function shareDurations(project: Project, events: LoggedEvent[]): Promise<void> {
  const own = measured(events, project.stackName);
  if (own.length === 0) return;
  const note = shared(project);
  await note.write(merged(own, (await note.read()) ?? []));
}

/** The newest runs of both. Of a run that is in both, `own` counts. */
function merged(own: MeasuredReplacement[], others: MeasuredReplacement[]): MeasuredReplacement[] {
  const all = [...others.filter((other) => !own.some(({ run }) => run === other.run)), ...own];
  const newest = [...new Set(all.map(({ run }) => run))].sort().slice(-NEWEST_RUNS);
  return all.filter(({ run }) => newest.includes(run));
}

/** The nodes in all run logs of this stack, each with the newest run that names it. Skips logs that it cannot read. */
export async function nodesOfRuns(directory: string, stack: string): Promise<Map<string, string>> {
  const found = new Map<string, string>();
  for (const events of await runLogs(directory, Infinity)) {
    if (!events.some((event) => event.type === 'run.opened' && event.stack === stack)) continue;
    for (const event of events)
      if (event.type === 'run.started') for (const node of event.nodes) found.set(node.name, event.run);
  }
  return found;
}

/** The events of the newest runs of this stack on this machine, oldest first. A timer adds many runs that do nothing. */
export async function readRecentEvents(directory: string, stack: string): Promise<LoggedEvent[]> {
  const isOwn = (event: LoggedEvent): boolean => event.type === 'run.started' && event.stack === stack;
  return (await runLogs(directory, 10 * NEWEST_RUNS)).filter((events) => events.some(isOwn)).flat();
}

/** The events of the newest runs, oldest run first. */
async function runLogs(directory: string, count: number): Promise<LoggedEvent[][]> {
  const runs = (await runIds(directory).catch(() => [])).slice(-count);
  return Promise.all(runs.map((run) => runEvents(directory, run).catch(() => [])));
}

function measured(events: LoggedEvent[], stack: string): MeasuredReplacement[] {
  if (events.length === 0) return [];
  const report = reportOf(events);
  if (report.stack !== stack) return [];
  const preflight = events.find((event) => event.type === 'preflight');
  const planned = events.find((event) => event.type === 'run.started')?.nodes;
  return report.nodes.flatMap((node) => {
    const { name, role, phases, outcome } = node;
    const kind = MEASURED.find((measured) => measured === outcome);
    if (kind === undefined) return [];
    const bytes = preflight?.replicas[name]?.bytes;
    const watch = planned?.find((node) => node.name === name)?.watch;
    const outsidePhases = timeOutsidePhases(node, events);
    const known = {
      ...(outsidePhases !== undefined && { outsidePhases }),
      ...(bytes !== undefined && { bytes }),
      ...(watch !== undefined && { watch }),
    };
    return [{ run: report.run, role, outcome: kind, phases, ...known }];
  });
}

/** Undefined for a member of a batch, whose time includes the phases of the others. */
function timeOutsidePhases({ name, ms, phases }: NodeReport, events: LoggedEvent[]): number | undefined {
  if (events.some((event) => event.type === 'batch.started' && event.nodes.includes(name))) return undefined;
  const inPhases = sum(Object.values(phases));
  return Math.max(0, ms - inPhases) + timeBeforeStart(name, events);
}

/** Work that a run announces for a node right before it starts that node, such as the copy of its next system disk. */
function timeBeforeStart(name: string, events: LoggedEvent[]): number {
  const ofNodes = events.filter((event) => 'node' in event && event.node !== undefined);
  const index = ofNodes.findIndex((event) => event.type === 'node.started' && event.node === name);
  const [before, started] = [ofNodes[index - 1], ofNodes[index]];
  if (!started || before?.type !== 'progress' || before.node !== name) return 0;
  return Math.max(0, Date.parse(started.at) - Date.parse(before.at));
}

/**
 * Estimates a node's replacement or in-place update from earlier ones of nodes with the same role.
 * @param watch seconds that this node is watched. They replace those of the earlier nodes.
 */
export function expectedDuration(
  role: string,
  replicas: ReplicasToMove | undefined,
  history: MeasuredReplacement[],
  outcome: RunOutcome = 'replaced',
  watch = 0,
): ExpectedDuration {
  const kind = MEASURED.find((one) => one === outcome) ?? 'replaced';
  const moving =
    replicas && replicas.bytes > 0
      ? `${counted(replicas.count, 'replica')}, ${bytesText(replicas.bytes)} to move`
      : undefined;
  const earlier = history.filter((replacement) => replacement.role === role && replacement.outcome === kind);
  if (earlier.length === 0) return { basis: moving ? `no history yet: ${moving}` : 'no history yet' };
  const rate = syncRate(history);
  const byBytes = replicas !== undefined && rate !== undefined;
  const phases = ALL_PHASES.filter((phase) => !(byBytes && phase === 'evacuate'));
  // The median of no values is NaN.
  const inPhases = sumBy(phases, (phase) => median(earlier.flatMap(({ phases: took }) => took[phase] ?? [])) || 0);
  const measuredMs = inPhases + (median(earlier.flatMap(({ outsidePhases }) => outsidePhases ?? [])) || 0);
  const fixed = Math.max(0, measuredMs - median(earlier.map((one) => one.watch ?? 0)) * 1000) + watch * 1000;
  const runs = new Set(earlier.map(({ run }) => run)).size;
  const basis = [
    `median of ${counted(earlier.length, `${role} ${kind === 'replaced' ? 'replacement' : 'in-place update'}`)} in ${counted(runs, 'run')}`,
  ];
  if (byBytes && moving !== undefined) basis.push(`${moving} at the ${bytesText(rate)}/s measured`);
  if (watch > 0) basis.push(`with ${duration(watch * 1000)} to watch it`);
  return { ms: Math.round(fixed + (byBytes ? (replicas.bytes / rate) * 1000 : 0)), basis: basis.join('; ') };
}

/** Bytes a second, measured during evacuations. */
function syncRate(history: MeasuredReplacement[]): number | undefined {
  const moved = history.flatMap(({ bytes = 0, phases }) =>
    bytes > 0 && (phases.evacuate ?? 0) > 0 ? [{ bytes, ms: phases.evacuate ?? 0 }] : [],
  );
  if (moved.length === 0) return undefined;
  return sumBy(moved, ({ bytes }) => bytes) / (sumBy(moved, ({ ms }) => ms) / 1000);
}
