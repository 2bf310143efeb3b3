import { styleText } from 'node:util';
import type { FluxObject } from '@prox-ops/operations/systems/flux/index';
import type { Activity } from '../run/activity';
import type { LoggedEvent } from '../run/events';
import { isSuccess } from '../run/outcomes';
import { changedReleases, shownOutcome } from './direction';
import { fluxTable } from './flux';
import { duration, printable } from '../run/format';
import { expectedMs, foldRows, isAwaited, remainingMs, type LiveViewRow } from './rows';
import { ALL_PHASES, shownPhase } from '../run/phases';
import { eventText } from './text';
import { wrapped } from '../../tools/print';
import { preflightLine } from './findings';

/** Milliseconds between two updates. */
export const PACE = 250;
const FRAMES = ['⠋', '⠙', '⠹', '⠸', '⠼', '⠴', '⠦', '⠧', '⠇', '⠏'];
/** Maximum number of lines for notes. After the end of the run all notes are shown. */
const NOTES = 6;
/** Minimum number of lines for nodes above the Flux table. */
const NODE_LINES = 3;
/** A replacement that takes this many times longer than expected is highlighted. */
const LATE = 1.5;
/** These steps are left out of messages, because the phase already shows them. */
const SHOWN_STEPS: readonly string[] = [...ALL_PHASES, 'etcd'];

/** These events have the same words as in the step log. */
const NOTED: LoggedEvent['type'][] = ['run.reconciled', 'run.interrupted', 'notice', 'stage.finished', 'run.finished'];

export interface Screen {
  columns: number;
  rows: number;
  /** The picture is not redrawn, so its notes may be wider than the screen. */
  isLast?: boolean;
  /** See `currentActivity`. */
  activity?: Activity | undefined;
}

/** The text of the live view, separate from the terminal so that it can be tested. */
export class Picture {
  /** One for each entry of the plan, so a node may have several. */
  private rows: LiveViewRow[] = [];
  private header = '';
  private parallelText = '';
  private startedAt: number | undefined;
  private readonly notes: string[] = [];
  private preparing: string | undefined;
  /** Progress that belongs to no node: number of messages, and the last one. */
  private latest: { count: number; message: string } | undefined;
  private flux: FluxObject[] = [];
  private ended = false;

  add(event: LoggedEvent): void {
    const at = Date.parse(event.at);
    const { type } = event;
    const note = noteOf(event);
    if (note !== undefined) this.notes.push(...note.split('\n').map(printable));
    if (type === 'run.opened' || type === 'run.started') {
      this.header = `${event.command} ${event.stack}`;
      this.startedAt = at;
    }
    if (type === 'run.started') {
      if (event.parallel !== undefined) this.parallelText = `  up to ${event.parallel} workers at a time`;
      const planned = event.changes ?? event.nodes;
      const others = this.rows.filter(({ name }) => !planned.some((entry) => entry.name === name));
      this.rows = [...others, ...planned.map((entry) => ({ ...entry }))];
    }
    if (type === 'prepare.started') this.preparing = 'preparing templates and images';
    if (type === 'stage.started') this.preparing = event.stage;
    if (type === 'prepare.finished' || type === 'stage.finished' || type === 'run.finished') this.preparing = undefined;
    if (type === 'flux') this.flux = event.objects;
    if (type === 'run.finished') this.ended = true;
    this.addToNode(event, at);
  }

  /** Fits the screen: redrawing could not erase wrapped or scrolled lines. */
  text(screen: Screen, now = Date.now()): string {
    const { rows } = this;
    const above = [...this.head(rows, now), ...this.progressLines(now, screen.activity)];
    // A cut note could lose what to do next.
    const whole = (note: string): string[] =>
      wrapped(note, screen.columns - 1, note.startsWith(' ') ? undefined : 2).split('\n');
    const notes = this.notes
      .slice(this.ended ? 0 : -NOTES)
      .flatMap(whole)
      .slice(this.ended ? -screen.rows : -NOTES);
    const height = screen.rows - 1;
    // On a small screen, current nodes come first, then notes, then other nodes.
    const shown = Math.max(0, Math.min(notes.length, height - above.length - 3));
    const flux = this.fluxLines(height - above.length - shown - NODE_LINES);
    const body = bodyLines(rows, screen.columns, height - above.length - shown - flux.length, now);
    const fitted = (line: string): string => cutToWidth(line, screen.columns);
    const below = shown === 0 ? [] : notes.slice(-shown);
    const staysWhole = this.ended && screen.isLast === true;
    return [...[...above, ...body, ...flux].map(fitted), ...(staysWhole ? below : below.map(fitted))].join('\n');
  }

  private head(rows: LiveViewRow[], now: number): string[] {
    if (this.header === '') return [];
    const finished = rows.filter((row) => isSuccess(row.outcome)).length;
    const unit = rows.some((row) => hasOtherRows(row, rows)) ? 'changes' : 'nodes';
    const count = rows.every(isAwaited) ? '' : `  ${finished}/${rows.length} ${unit}`;
    const elapsed = this.startedAt === undefined || this.ended ? '' : `  ${duration(now - this.startedAt)}`;
    const left = this.ended ? undefined : remainingMs(rows, now);
    const ahead = left === undefined ? '' : `, about ${duration(left)} left`;
    return [
      styleText('bold', `${this.header}${count}${elapsed}${ahead}${this.parallelText} ${this.frame(now)}`.trimEnd()),
    ];
  }

  /** While Flux restores the workloads, the nodes are done and need less room. */
  private fluxLines(height: number): string[] {
    if (this.flux.length === 0 || height < 1) return [];
    const lines = fluxTable(this.flux).split('\n').map(printable);
    const ready = this.flux.filter((object) => object.ready).length;
    if (lines.length <= height) return lines;
    return [...lines.slice(0, height - 1), `${ready} of ${this.flux.length} Flux objects ready`];
  }

  private progressLines(now: number, activity: Activity | undefined): string[] {
    const step = this.stepText(activity);
    if (this.ended) return step === undefined ? [] : [styleText('cyan', step)];
    const { latest, preparing = step } = this;
    const earlier = latest && latest.count > 1 ? `${latest.count} done, last: ` : '';
    return [
      ...(latest === undefined ? [] : [`${this.frame(now)} ${earlier}${latest.message}`]),
      ...(preparing === undefined ? [] : [styleText('cyan', `${this.frame(now)} ${preparing}`)]),
    ];
  }

  /** A node that is being changed names its own step. */
  private stepText(activity: Activity | undefined): string | undefined {
    const isAtNode = this.rows.some(({ startedAt, outcome }) => startedAt !== undefined && outcome === undefined);
    if (!activity || (activity.isDetail && isAtNode)) return undefined;
    return `${activity.what}, ${duration(performance.now() - activity.since)}`;
  }

  private frame(now: number): string {
    return this.ended ? '' : (FRAMES[Math.floor(now / PACE) % FRAMES.length] ?? '');
  }

  private addToNode(event: LoggedEvent, at: number): void {
    if (event.type === 'node.started') {
      // A rollback starts the row of the failed change again.
      const next = this.rows.find(({ name, outcome }) => name === event.node && !isSuccess(outcome));
      const started = { startedAt: at, outcome: undefined, from: event.from, to: event.to };
      Object.assign(next ?? this.currentRow(event.node), started);
    } else if (event.type === 'phase.started') {
      this.change(event.node, { phase: event.phase, phaseAt: at, detail: '' });
    } else if (event.type === 'progress') {
      const message = printable(event.message);
      const shown = SHOWN_STEPS.includes(event.step ?? '') ? `${event.step}: ` : '';
      if (event.node !== undefined) this.change(event.node, { detail: message.slice(shown.length) });
      else if (event.detail !== 'wait') this.latest = { count: (this.latest?.count ?? 0) + 1, message };
    } else if (event.type === 'node.finished') {
      this.change(event.node, { outcome: event.outcome, ms: event.ms });
    }
  }

  private change(name: string, change: Partial<LiveViewRow>): void {
    Object.assign(this.currentRow(name), change);
  }

  private currentRow(name: string): LiveViewRow {
    const own = this.rows.filter((row) => row.name === name);
    const row = own.findLast(({ startedAt }) => startedAt !== undefined) ?? own[0] ?? { name, role: '', to: '' };
    if (own.length === 0) this.rows.push(row);
    return row;
  }
}

/** What the picture shows of an event below its nodes. */
function noteOf(event: LoggedEvent): string | undefined {
  if (event.type === 'preflight') return preflightLine(event);
  if (event.type === 'prepare.finished') return `templates and images ready in ${duration(event.ms)}`;
  if (event.type === 'rollback.started') return `${event.node}: rolling back to ${event.to}, because: ${event.why}`;
  if (event.type === 'node.finished') return event.message;
  return NOTED.includes(event.type) ? eventText(event) : undefined;
}

function bodyLines(rows: LiveViewRow[], columns: number, height: number, now: number): string[] {
  const width = Math.max(0, ...rows.map((row) => row.name.length));
  const { before, shown, after } = foldRows(rows, height);
  const body = shown.flatMap((row) => rowLines(row, rows, width, columns, now));
  if (body.length + 2 > height && before + after > 0) return body.slice(0, Math.max(0, height));
  return [
    ...(before === 0 ? [] : [styleText('green', `✓ ${before} finished`)]),
    ...body,
    ...(after === 0 ? [] : [styleText('dim', `· ${after} more to come`)]),
  ];
}

function rowLines(row: LiveViewRow, rows: LiveViewRow[], width: number, columns: number, now: number): string[] {
  const name = row.name.padEnd(width);
  const action = hasOtherRows(row, rows) && row.outcome === undefined ? row.actions?.join() : undefined;
  const versions = [changedReleases(row), action].filter(Boolean).join('  ');
  if (row.outcome !== undefined) {
    const mark = isSuccess(row.outcome) ? styleText('green', '✓') : styleText('red', '✗');
    return [
      `${mark} ${name}  ${versions}  ${shownOutcome({ ...row, outcome: row.outcome })} in ${duration(row.ms ?? 0)}`,
    ];
  }
  if (isAwaited(row))
    return wrapped(`· ${name}  ${row.detail}`, columns - 1, 4)
      .split('\n')
      .slice(0, 2);
  if (row.startedAt === undefined) return [styleText('dim', `· ${name}  ${versions}`)];
  const first = `${styleText('cyan', '▶')} ${name}  ${versions}  ${timing(row, rows, now)}`;
  const phase =
    row.phase === undefined
      ? row.detail
        ? ''
        : 'starting'
      : `${shownPhase(row.phase, row.role)} ${duration(now - (row.phaseAt ?? now))}`;
  return [first, cutToWidth(`    ${[phase, row.detail].filter(Boolean).join(': ')}`, columns)];
}

function hasOtherRows(row: LiveViewRow, rows: LiveViewRow[]): boolean {
  return rows.some((other) => other !== row && other.name === row.name);
}

function timing(row: LiveViewRow, rows: LiveViewRow[], now: number): string {
  const elapsed = now - (row.startedAt ?? now);
  const expected = expectedMs(row, rows);
  if (expected === undefined) return duration(elapsed);
  const text = `${duration(elapsed)} of about ${duration(expected)}`;
  return elapsed > LATE * expected ? styleText('yellow', text) : text;
}

// Colour codes have no width: only the text between them is cut.
const COLOUR = new RegExp(`(${String.fromCharCode(27)}\\[\\d+m)`);

/** Cuts a line to the width of the screen and adds an ellipsis. */
export function cutToWidth(line: string, columns: number): string {
  const length = line.replaceAll(new RegExp(COLOUR, 'g'), '').length;
  if (length < columns) return line;
  let room = Math.max(0, columns - 2);
  const parts = line.split(COLOUR).map((part) => {
    if (COLOUR.test(part)) return part;
    const kept = part.slice(0, room);
    room -= kept.length;
    return kept;
  });
  return `${parts.join('')}…`;
}
