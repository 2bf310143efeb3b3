import type { Actor, Outcome, Recorded, RunEvent, RunNode } from './events';
import type { Phase } from './phases';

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
  /** What the run was to change, in words. Event logs before 0.5.0 lack it. */
  changes?: string[];
  outcome: Outcome | 'not started' | 'under way';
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
}

/** Builds the report of a run from its events. All report formats use it. @throws RangeError without events. */
export function reportOf(events: readonly Recorded[]): RunReport {
  const [first] = events;
  const last = events.at(-1);
  if (!first || !last) throw new RangeError('expected at least one event, found none');
  const report = new ReportBuilder(first);
  for (const event of events) report.add(event);
  return report.end(last.at);
}

class ReportBuilder {
  /** What LINSTOR moves from each node before its VM is deleted. */
  private evacuated: Extract<RunEvent, { type: 'preflight' }>['replicas'] = {};
  private readonly nodes = new Map<string, NodeReport>();
  private readonly report: RunReport;

  constructor({ run, at }: Recorded) {
    this.report = {
      v: REPORT_VERSION,
      run,
      command: '',
      stack: '',
      arguments: [],
      options: {},
      startedAt: at,
      endedAt: at,
      ms: 0,
      outcome: 'cut off',
      stages: [],
      reconciled: [],
      interrupted: [],
      notices: [],
      nodes: [],
    };
  }

  add(event: Recorded): void {
    this.addToRun(event);
    this.addToNode(event);
  }

  end(at: string): RunReport {
    const { report } = this;
    report.endedAt = at;
    report.ms = Date.parse(at) - Date.parse(report.startedAt);
    report.nodes = [...this.nodes.values()];
    for (const node of report.nodes) {
      if (node.outcome === 'under way' && node.startedAt !== undefined)
        node.ms = Date.parse(at) - Date.parse(node.startedAt);
      for (const span of node.spans)
        if (span.state === 'under way') span.ms = Date.parse(at) - Date.parse(span.startedAt);
    }
    return report;
  }

  private addToRun(event: Recorded): void {
    const { report } = this;
    if (event.type === 'run.opened') {
      const { command, stack, actor, options, reason } = event;
      Object.assign(report, {
        command,
        stack,
        actor,
        options,
        arguments: event.arguments,
        ...(reason !== undefined && { reason }),
      });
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

  private addToNode(event: Recorded): void {
    switch (event.type) {
      case 'preflight':
        this.evacuated = event.replicas;
        break;
      case 'data.copied':
        this.addMoved(event.node, event.bytes);
        break;
      case 'run.started':
        for (const node of event.nodes) Object.assign(this.node(node.name), node);
        break;
      case 'node.started': {
        const node = this.startedNode(event.node, event.at);
        // A rollback starts the node again with the releases swapped. The report keeps those of the replacement.
        if (node.to === '')
          Object.assign(node, { to: event.to, ...(event.from !== undefined && { from: event.from }) });
        if (event.changes && node.rollbacks.length === 0)
          node.changes = [...new Set([...(node.changes ?? []), ...event.changes])];
        break;
      }
      case 'phase.started':
        this.startPhase(event);
        break;
      case 'phase.finished':
        this.finishPhase(event);
        break;
      case 'rollback.started': {
        const { at, from, to, why } = event;
        this.startedNode(event.node, at).rollbacks.push({ at, from, to, why });
        break;
      }
      case 'node.finished': {
        const node = this.startedNode(event.node, event.at);
        failOpenSpans(node, event.at);
        // A rollback is a second replacement. The node's duration includes both.
        Object.assign(node, { outcome: event.outcome, ms: node.ms + event.ms });
        if (event.message !== undefined) node.message = event.message;
        break;
      }
      default:
        break;
    }
  }

  private startPhase({ node: name, phase, at }: Extract<Recorded, { type: 'phase.started' }>): void {
    const node = this.startedNode(name, at);
    // Phases of a node run one after the other. One that has not finished when the next one starts has failed.
    failOpenSpans(node, at);
    node.spans.push({ phase, startedAt: at, ms: 0, state: 'under way' });
  }

  private finishPhase({ node: name, phase, ms, at }: Extract<Recorded, { type: 'phase.finished' }>): void {
    const node = this.startedNode(name, at);
    node.phases[phase] = (node.phases[phase] ?? 0) + ms;
    if (phase === 'evacuate') this.addMoved(name, this.evacuated[name]?.bytes ?? 0);
    const span = node.spans.findLast((candidate) => candidate.phase === phase && candidate.state !== 'finished');
    if (span) Object.assign(span, { ms, state: 'finished' });
  }

  private addMoved(name: string, bytes: number): void {
    const node = this.node(name);
    if (bytes > 0) node.movedBytes = (node.movedBytes ?? 0) + bytes;
  }

  private startedNode(name: string, at: string): NodeReport {
    const node = this.node(name);
    node.startedAt ??= at;
    if (node.outcome === 'not started') node.outcome = 'under way';
    return node;
  }

  private node(name: string): NodeReport {
    const known = this.nodes.get(name);
    if (known) return known;
    const created: NodeReport = {
      name,
      role: '',
      to: '',
      outcome: 'not started',
      ms: 0,
      phases: {},
      spans: [],
      rollbacks: [],
    };
    this.nodes.set(name, created);
    return created;
  }
}

function failOpenSpans(node: NodeReport, at: string): void {
  for (const span of node.spans)
    if (span.state === 'under way')
      Object.assign(span, { state: 'failed', ms: Date.parse(at) - Date.parse(span.startedAt) });
}
