import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Recorded } from '../world/events.js';
import type { Consent } from './consent.js';
import { LineReader } from './file-reader.js';
import type { PlanWarning } from './host-layout.js';
import type { HostRule } from './hosts.js';
import type { Process } from './processes.js';
import { type Act, type ShownEvent, ShownRun } from './shown-run.js';
import type { Report } from './verdict.js';

type Line = ShownEvent & {
  at?: string;
  actor?: { pid: number };
  warnings?: PlanWarning[];
  options?: { set?: string[] };
};

interface Run {
  shown: ShownRun;
  pid: number | undefined;
  /** When it began, and what its plans have warned of. */
  from: number;
  warnings: PlanWarning[];
}

const STOPPING = ['Reboot', 'Shutdown', 'Upgrade'];

/**
 * I15: compares what happens to the nodes with the event logs of the runs that are under way. What happens between runs is
 * not judged, because a direct `pulumi up` has no plan of ours.
 */
export class RunRule {
  /** By file. Undefined: its run has ended, or is older than this lab. */
  private readonly readers = new Map<string, LineReader | undefined>();
  /** By file: the runs whose log has no end. */
  private readonly runs = new Map<string, Run>();
  /** By VM id. A VM that has never run as a node has nothing to lose. */
  private readonly nodes = new Map<number, string>();

  constructor(
    private readonly report: Report,
    private readonly folders: readonly string[],
    private readonly since: number,
    private readonly processes: () => Process[],
    /** Gets each run that has reached its end. */
    private readonly onDone: HostRule['judge'],
    private readonly consent: Consent,
  ) {}

  /** @param checked false for what is done by hand. */
  onEvent(event: Recorded, checked: boolean): void {
    if (event.type === 'machine.running') this.nodes.set(event.vmid, event.node);
    const [node, act] = this.actOf(event) ?? [];
    if (checked && node !== undefined && act) this.onAct(node, act);
    if (event.type === 'vm.deleted') this.nodes.delete(event.vmid);
  }

  onAct(node: string, act: Act): void {
    this.runBehind(node, act)?.shown.onAct(node, act);
  }

  /** Whether the confirmed plan of a run that is under way has shown this. */
  isShown(node: string, act: Act): boolean {
    const run = this.runBehind(node, act);
    return run !== undefined && run.shown.objection(node, act) === undefined;
  }

  private runBehind(node: string, act: Act): Run | undefined {
    // A run writes each event before it acts, so the logs now have all that came first.
    this.readLogs();
    const runs = [...this.runs.values()];
    if (runs.length === 0) return undefined;
    const pids = new Set<number | undefined>(this.processes().map(({ pid }) => pid));
    const alive = runs.filter(({ pid }) => pids.has(pid));
    // The engine of a killed run may continue, and Talos ends its trial of a configuration.
    const candidates = [...alive, ...runs.filter(({ shown }) => shown.isChanging(node))];
    return candidates.find(({ shown }) => shown.objection(node, act) === undefined) ?? alive[0];
  }

  readLogs(): void {
    for (const folder of this.folders.filter((path) => existsSync(path)))
      for (const file of readdirSync(folder).map((name) => join(folder, name)))
        if (file.endsWith('.jsonl') && !this.readers.has(file)) this.readers.set(file, new LineReader(file));
    for (const [file, reader] of this.readers) reader?.read((line) => this.onLine(file, parsed(line)));
  }

  private onLine(file: string, line: Line): void {
    const { type, command = '', node = '', at = '', actor } = line;
    if (type === 'run.opened' && Date.parse(at) >= this.since) {
      const shown = new ShownRun(command, (what) => this.report('I15', what, { log: file }));
      this.runs.set(file, { shown, pid: actor?.pid, from: Date.parse(at), warnings: [] });
      this.consent.onRun(line.options?.set ?? []);
    }
    const run = this.runs.get(file);
    run?.shown.onEvent(line);
    if (type === 'preflight') run?.warnings.push(...(line.warnings ?? []));
    if (run && type === 'run.finished' && line.outcome === 'done')
      this.onDone({ ...run, log: file, to: Date.parse(at) });
    if (run && type === 'node.finished' && !['locked', 'refused'].includes(line.outcome ?? ''))
      this.forgetInKilledRuns(node);
    if (run && type !== 'run.finished') return;
    this.runs.delete(file);
    this.readers.set(file, undefined);
  }

  private forgetInKilledRuns(node: string): void {
    for (const { shown, pid } of this.runs.values())
      if (shown.isChanging(node) && !this.processes().some((one) => one.pid === pid)) shown.forget(node);
  }

  private actOf(event: Recorded): [node: string | undefined, act: Act] | undefined {
    switch (event.type) {
      case 'vm.deleted':
        return [this.nodes.get(event.vmid), 'deleted'];
      case 'vm.stop-requested':
        return [this.nodes.get(event.vmid), 'stopped'];
      case 'vm.changed':
      case 'machine.changed':
        return [this.nodes.get(event.vmid), 'reconfigured'];
      case 'api.write':
        return event.api === 'talos' && STOPPING.includes(event.method) ? [event.subject, 'stopped'] : undefined;
      default:
        return undefined;
    }
  }
}

/** A full disk leaves an incomplete line, which the run repeats. */
function parsed(line: string): Line {
  try {
    return { type: '', ...(JSON.parse(line) as object) };
  } catch {
    return { type: '' };
  }
}
