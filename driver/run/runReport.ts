import type { Actor, LoggedEvent, RunEvent, RunNode } from './events';
import type { Phase } from './phases';
import { recordOf } from './record';
import type { NodeRecord, RunRecord } from './results';

/** Version of the JSON report. */
const REPORT_VERSION = 1;

/** The files that a run writes. */
export interface ReportFiles {
  log: string;
  json?: string;
  html?: string;
}

/** When a phase of a node ran, and how long. */
export interface Span {
  phase: Phase;
  startedAt: string;
  ms: number;
  /** under way: the log ends during this phase. */
  state: 'finished' | 'failed' | 'under way';
}

export interface NodeReport {
  name: string;
  role: string;
  from?: string | undefined;
  to: string;
  kubernetes?: RunNode['kubernetes'];
  actions?: RunNode['actions'];
  /** What the run was to change, in words. Event logs before 0.5.0 lack it. */
  changes?: string[];
  outcome: NodeRecord['outcome'];
  startedAt?: string;
  ms: number;
  /** Milliseconds of each finished phase. */
  phases: Partial<Record<Phase, number>>;
  spans: Span[];
  rollbacks: { at: string; from: string; to: string; why: string }[];
  /** Bytes that storage systems copied because of the node: to other nodes before, and to the new machine after. */
  movedBytes?: number;
  message?: string | undefined;
}

export interface RunReport {
  v: number;
  run: string;
  command: string;
  stack: string;
  actor?: Actor;
  arguments: string[];
  options: Record<string, unknown>;
  reason?: string | undefined;
  /** Times of the first and the last event, in UTC. */
  startedAt: string;
  endedAt: string;
  ms: number;
  /** cut off: the run was killed or is still running. */
  outcome: Extract<RunEvent, { type: 'run.finished' }>['outcome'] | 'cut off';
  exitCode?: number;
  message?: string | undefined;
  prepareMs?: number;
  /** Maximum number of workers at the same time. Undefined: one node at a time. */
  parallel?: number;
  /** Steps that concern the whole cluster, in order. */
  stages: { stage: string; ms: number }[];
  /** Last known state of the Flux objects. */
  flux?: Extract<RunEvent, { type: 'flux' }>['objects'];
  reconciled: string[];
  interrupted: string[];
  notices: string[];
  nodes: NodeReport[];
  remaining: RunRecord['remaining'];
}

/** Builds the report of a run from its events. All report formats use it. @throws RangeError without events. */
export function reportOf(events: readonly LoggedEvent[]): RunReport {
  const [first] = events;
  const last = events.at(-1);
  if (!first || !last) throw new RangeError('expected at least one event, found none');
  const record = recordOf(events);
  const report: RunReport = {
    v: REPORT_VERSION,
    run: first.run,
    command: '',
    stack: '',
    arguments: [],
    options: {},
    startedAt: first.at,
    endedAt: last.at,
    ms: between(first.at, last.at),
    outcome: 'cut off',
    stages: [],
    reconciled: [],
    interrupted: [],
    notices: [],
    nodes: nodeReports(events, record, last.at),
    remaining: record.remaining,
  };
  for (const event of events) addToRun(report, event);
  return report;
}

function addToRun(report: RunReport, event: LoggedEvent): void {
  if (event.type === 'run.opened') {
    const { command, stack, actor, options, reason } = event;
    Object.assign(report, { command, stack, actor, options, arguments: event.arguments, reason });
  }
  if (event.type === 'run.started') {
    const { command, stack, parallel } = event;
    Object.assign(report, { command, stack, ...(parallel !== undefined && { parallel }) });
  }
  if (event.type === 'run.reconciled') report.reconciled.push(event.what);
  if (event.type === 'run.interrupted') report.interrupted.push(event.message);
  if (event.type === 'notice') report.notices.push(`${event.subject}: ${event.message}`);
  if (event.type === 'prepare.finished') report.prepareMs = event.ms;
  if (event.type === 'stage.finished') report.stages.push({ stage: event.stage, ms: event.ms });
  if (event.type === 'flux') report.flux = event.objects;
  if (event.type === 'run.finished') {
    const { outcome, exitCode, message } = event;
    Object.assign(report, { outcome, exitCode, ...(message !== undefined && { message }) });
  }
}

/** Adds times and details to the outcomes of the record. */
function nodeReports(events: readonly LoggedEvent[], record: RunRecord, endedAt: string): NodeReport[] {
  const nodes = new Map<string, NodeReport>();
  const nodeNamed = (name: string): NodeReport => {
    const node = nodes.get(name) ?? notStarted(name);
    nodes.set(name, node);
    return node;
  };
  // What LINSTOR moves from each node before its VM is deleted.
  let evacuated: Record<string, { bytes: number }> = {};
  for (const event of events) {
    if (event.type === 'preflight') evacuated = event.replicas;
    else if (event.type === 'run.started') for (const node of event.nodes) Object.assign(nodeNamed(node.name), node);
    else if (event.type === 'data.copied') addMoved(nodeNamed(event.node), event.bytes);
    else if (event.type !== 'progress' && 'node' in event)
      addToNode(nodeNamed(event.node), event, evacuated[event.node]?.bytes ?? 0);
  }
  for (const { name, outcome, message } of record.nodes.filter(({ outcome }) => outcome !== 'not started'))
    Object.assign(nodeNamed(name), { outcome, ...(message !== undefined && { message }) });
  for (const node of nodes.values()) {
    if (node.outcome === 'under way' && node.startedAt !== undefined) node.ms = between(node.startedAt, endedAt);
    endOpenSpans(node, endedAt, 'under way');
  }
  return [...nodes.values()];
}

function notStarted(name: string): NodeReport {
  return { name, role: '', to: '', outcome: 'not started', ms: 0, phases: {}, spans: [], rollbacks: [] };
}

function addToNode(node: NodeReport, event: LoggedEvent, evacuatedBytes: number): void {
  const { at } = event;
  node.startedAt ??= at;
  if (node.outcome === 'not started') node.outcome = 'under way';
  if (event.type === 'node.started') {
    // A rollback starts the node again with the releases swapped. The report keeps those of the replacement.
    if (node.to === '') Object.assign(node, { to: event.to, ...(event.from !== undefined && { from: event.from }) });
    if (event.changes && node.rollbacks.length === 0)
      node.changes = [...new Set([...(node.changes ?? []), ...event.changes])];
  }
  if (event.type === 'phase.started') {
    // Phases of a node run one after the other. One that has not finished when the next one starts has failed.
    endOpenSpans(node, at, 'failed');
    node.spans.push({ phase: event.phase, startedAt: at, ms: 0, state: 'under way' });
  }
  if (event.type === 'phase.finished') {
    const { phase, ms } = event;
    node.phases[phase] = (node.phases[phase] ?? 0) + ms;
    if (phase === 'evacuate') addMoved(node, evacuatedBytes);
    const span = node.spans.findLast((candidate) => candidate.phase === phase && candidate.state !== 'finished');
    if (span) Object.assign(span, { ms, state: 'finished' });
  }
  if (event.type === 'rollback.started') node.rollbacks.push({ at, from: event.from, to: event.to, why: event.why });
  if (event.type === 'node.finished') {
    endOpenSpans(node, at, 'failed');
    // A rollback is a second replacement. The node's duration includes both.
    node.ms += event.ms;
  }
}

function addMoved(node: NodeReport, bytes: number): void {
  if (bytes > 0) node.movedBytes = (node.movedBytes ?? 0) + bytes;
}

function endOpenSpans(node: NodeReport, at: string, state: Span['state']): void {
  for (const span of node.spans)
    if (span.state === 'under way') Object.assign(span, { state, ms: between(span.startedAt, at) });
}

/** In milliseconds. */
function between(from: string, to: string): number {
  return Date.parse(to) - Date.parse(from);
}
