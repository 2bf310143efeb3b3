import { stripVTControlCharacters } from 'node:util';
import { createLogUpdate } from 'log-update';
import { sum } from 'es-toolkit/math/sum';
import { currentActivity } from '../run/activity';
import type { RunLog } from '../run/runLog';
import { showActivityInPicture } from './activity';
import { PACE, Picture } from './picture';
import { loggedWarnings, onlyOnce, warningLines } from './findings';
import { signLines } from './signs';
import { StepLog } from './stepLog';
import { say } from '../../tools/print';
import { printable } from '../run/format';

/** Erases the current line and moves the cursor up. */
const ERASE_AND_UP = '\u001B[2K\u001B[1A';

/** For terminals that report a size of 0, such as a serial console. */
const UNKNOWN_SIZE = { columns: 80, rows: 24 };

/** Redraws the list of nodes and the current step in place. The last picture stays on the screen. */
export function liveView(log: RunLog, out: NodeJS.WriteStream): View {
  const picture = new Picture();
  ensureSize(out);
  const screen = new Redrawing(out);
  const isNew = onlyOnce();
  log.listen((event) => {
    // The picture would cut it, and the user needs it before the run ends.
    const isHint = event.type === 'notice' && event.hint === true;
    if (!isHint) picture.add(event);
    const lines = event.type === 'preflight' ? warningLines(loggedWarnings(event).filter(isNew)) : [];
    if (isHint) lines.push(printable(`${event.subject}: ${event.message}`));
    if (event.type === 'node.signs') lines.push(...signLines(event.signs));
    if (lines.length === 0) return;
    // They stay above the picture, and above the confirmation prompt.
    screen.clear();
    say(`${lines.join('\n')}\n\n`, out);
  });
  const draw = () => {
    screen.draw(picture.text({ columns: out.columns, rows: out.rows, activity: currentActivity() }));
  };
  const onResize = () => {
    ensureSize(out);
    screen.resized();
    draw();
  };
  // Redraw at fixed intervals, not at every event: a drain logs many events a second, and the engine needs the CPU.
  let timer: NodeJS.Timeout | undefined;
  const start = () => {
    timer = setInterval(draw, PACE);
    showActivityInPicture(true);
    out.on('resize', onResize);
    // While this process was stopped, the shell wrote below the picture.
    process.on('SIGCONT', screen.leave);
  };
  const stop = () => {
    clearInterval(timer);
    timer = undefined;
    showActivityInPicture(false);
    out.off('resize', onResize);
    process.off('SIGCONT', screen.leave);
  };
  const close = () => {
    if (timer === undefined) return;
    stop();
    // Redrawing would cut a command that is wider than the terminal.
    screen.clear();
    const last = picture.text({ columns: out.columns, rows: out.rows, isLast: true });
    if (last !== '') out.write(`${last}\n`);
  };
  const aside: View['aside'] = async (act) => {
    stop();
    screen.clear();
    try {
      return await act();
    } finally {
      start();
    }
  };
  start();
  return { aside, close };
}

function ensureSize(out: NodeJS.WriteStream): void {
  if (out.columns === 0 || out.rows === 0) Object.assign(out, UNKNOWN_SIZE);
}

/** Replaces the picture on the terminal by the next one. */
class Redrawing {
  private readonly update: ReturnType<typeof createLogUpdate>;
  /** Widths of the lines on the terminal. */
  private widths: number[] = [];

  constructor(private readonly out: NodeJS.WriteStream) {
    this.update = createLogUpdate(out);
  }

  draw(text: string): void {
    if (text === '') return;
    this.update(text);
    this.widths = text.split('\n').map((line) => stripVTControlCharacters(line).length);
  }

  /** A narrower terminal wraps the lines of the picture: erase the additional ones as well. */
  resized(): void {
    const additional = this.widths.map((width) => Math.max(0, Math.ceil(width / this.out.columns) - 1));
    const more = sum(additional);
    this.out.write(ERASE_AND_UP.repeat(Math.min(more, this.out.rows)));
  }

  clear(): void {
    this.update.clear();
    this.leave();
  }

  /** Keeps the picture on the terminal. The next one is drawn below it. */
  readonly leave = (): void => {
    this.update.done();
    this.widths = [];
  };
}

/** Shows a run while it is in progress. */
export interface View {
  /** Pauses the view while `act` uses the terminal. */
  aside: <T>(act: () => Promise<T>) => Promise<T>;
  /** Ends the view; may be called more than once. The last picture stays. */
  close: () => void;
}

/** For views that only print lines, and so never need to pause. */
const LINES: View = { aside: (act) => act(), close: () => undefined };

/** Prints each event of the run as a line of JSON, as in the event log. */
export function jsonView(log: RunLog, out: NodeJS.WritableStream): View {
  log.listen((event) => out.write(`${JSON.stringify(event)}\n`));
  return LINES;
}

/** Prints the step log, for files and pipes. */
export function plainView(log: RunLog, out: NodeJS.WritableStream): View {
  const steps = new StepLog(out);
  let isClosed = false;
  log.listen((event) => isClosed || steps.add(event));
  return { ...LINES, close: () => void (isClosed = true) };
}
