import { DETAILS, type Progress, progressText } from '@prox-ops/operations/runtime/contract/progress';
import { appendFileSync, lchownSync, mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { EVENT_VERSION, type LoggedEvent, type RunEvent } from './events';
import { StoppedBeforeChange } from './exit';
import { secrets, type SecretFilter } from './secretFilter';
import { OWN_PATHS } from '../../config/run/ownFolder';

export type { LoggedEvent, RunEvent, RunNode } from './events';
export type { RunOutcome } from './outcomes';

/** The directory of a project's event logs. */
export function runsDirectory(project: string): string {
  return join(project, OWN_PATHS.runs);
}

/**
 * The event log of a run. Redacts secrets, appends each event to a file that only its owner can read, and calls the
 * listeners.
 */
export class RunLog {
  readonly events: LoggedEvent[] = [];
  readonly file: string;
  private readonly listeners: ((event: LoggedEvent) => void)[] = [];
  /** Lines that could not be written yet. */
  private unwritten = '';
  private hasNotedChange = false;
  /** The work that steps have left to the operator, with the first node that has reported it. */
  private readonly leftToDo = new Map<string, string>();

  /**
   * @param file optional: for a rescue, which must work on a read-only disk, and may run as root in another user's project.
   * @throws CommandError if a required file cannot be written.
   */
  constructor(
    project: string,
    private readonly runId: string,
    private readonly filter: SecretFilter = secrets,
    file: 'required' | 'optional' = 'required',
  ) {
    const runs = runsDirectory(project);
    this.file = join(runs, `${runId}.jsonl`);
    try {
      const created = mkdirSync(runs, { recursive: true, mode: 0o700 });
      appendFileSync(this.file, '', { mode: 0o600 });
      if (file === 'optional') giveToOwner(project, [...(created === undefined ? [] : [created, runs]), this.file]);
    } catch (error) {
      // The first event reports it.
      if (file === 'optional') return;
      throw new StoppedBeforeChange(`Cannot write the event log ${this.file}: ${(error as Error).message}.`);
    }
  }

  emit(event: RunEvent): void {
    if (event.type === 'run.finished') this.repeatLeftToDo();
    const at = new Date().toISOString();
    const recorded: LoggedEvent = { v: EVENT_VERSION, run: this.runId, at, ...this.filter.clean(event) };
    this.events.push(recorded);
    const failure = this.append(`${JSON.stringify(recorded)}\n`);
    this.notify(recorded);
    if (failure !== undefined)
      this.notify({ v: EVENT_VERSION, run: this.runId, at, type: 'notice', subject: 'event log', message: failure });
  }

  /** Saves a text about a node next to the event log. @returns its file. */
  attach(node: string, text: string): string {
    const file = this.file.replace(/jsonl$/, () => `${node}.log`);
    appendFileSync(file, this.filter.clean(text), { mode: 0o600 });
    return file;
  }

  /** For a change of the cluster or of Proxmox that no event shows. */
  noteChange(): void {
    this.hasNotedChange = true;
  }

  /** Whether the run may have changed something so far. */
  hasChanged(): boolean {
    return this.hasNotedChange || showsChange(this.events);
  }

  /** Logs that leftovers of an interrupted run were cleaned up. */
  readonly reconciled = (what: string): void => this.emit({ type: 'run.reconciled', what });

  readonly progress = (message: string, node?: string): void => this.emit({ type: 'progress', node, message });

  /** Logs the progress of a step or a hook. */
  readonly report = (progress: Progress): void => {
    const { node = 'cluster', text, kind } = progress;
    if (kind === 'left to do' && !this.leftToDo.has(text)) this.leftToDo.set(text, node);
    this.emit(progressEvent(progress));
  };

  /** Logs a problem that does not stop the run, or what the user should do afterwards. */
  readonly notice = (subject: string, message: string): void => this.emit({ type: 'notice', subject, message });

  /** Logs why a wait may never end. */
  readonly hint = (subject: string, message: string): void =>
    this.emit({ type: 'notice', subject, message, hint: true });

  listen(listener: (event: LoggedEvent) => void): void {
    this.listeners.push(listener);
  }

  /** As progress, these lines would be lost among hundreds of others. */
  private repeatLeftToDo(): void {
    for (const [text, node] of this.leftToDo) this.notice(node, text);
    this.leftToDo.clear();
  }

  private notify(event: LoggedEvent): void {
    for (const listener of this.listeners) listener(event);
  }

  /**
   * A full disk must not stop a replacement half way: an event that cannot be written is written with the next one.
   * @returns the first error, until writing succeeds again.
   */
  private append(line: string): string | undefined {
    const first = this.unwritten === '';
    // The failed line may be incomplete, so start a new one.
    this.unwritten += first ? line : `\n${line}`;
    try {
      appendFileSync(this.file, this.unwritten, { mode: 0o600 });
      this.unwritten = '';
      return undefined;
    } catch (error) {
      return first
        ? `an event could not be written, and is tried again with the next one: ${(error as Error).message}`
        : undefined;
    }
  }
}

export function progressEvent(progress: Progress): RunEvent {
  const { node, step, kind } = progress;
  const detail = DETAILS.find((one) => one === kind);
  return { type: 'progress', node, message: progressText(progress), ...(step && { step }), ...(detail && { detail }) };
}

/** The owner's later commands read every event log. */
function giveToOwner(project: string, paths: string[]): void {
  const { uid, gid } = statSync(project);
  if (process.getuid?.() === 0) for (const path of paths) lchownSync(path, uid, gid);
}

/** A node counts from its start, unless its first step has refused. */
export function showsChange(events: readonly RunEvent[]): boolean {
  const nodes = new Set<string>();
  for (const event of events) {
    if (event.type === 'prepare.finished' || event.type === 'stage.started') return true;
    if (event.type === 'node.started') nodes.add(event.node);
    if (event.type !== 'node.finished') continue;
    if (event.outcome !== 'refused' && event.outcome !== 'locked') return true;
    nodes.delete(event.node);
  }
  return nodes.size > 0;
}
