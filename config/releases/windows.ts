import { Cron } from 'croner';
import { counted } from '@prox-ops/operations/runtime/words';
import type { StackConfig } from '../schema';

export type MaintenanceWindow = StackConfig['rollout']['windows'][number];

/** A time in which an unattended run may change nodes, in milliseconds since 1970. Windows that touch count as one. */
export interface Opening {
  start: number;
  end: number;
  /** The zone in which to show it. */
  timeZone: string;
}

/** Windows that never close are followed only this far. */
const HORIZON = 7 * 86_400_000;
const MOST_JOINED = 200;

function cronOf({ cron, timeZone }: Pick<MaintenanceWindow, 'cron' | 'timeZone'>): Cron {
  return new Cron(cron, { timezone: timeZone });
}

/** What is wrong with a cron expression; undefined if nothing is. */
export function cronProblem(cron: string): string | undefined {
  const fields = cron.trim().split(/\s+/).length;
  // The library also takes seconds, years and dates. With a sixth field, each of the others would mean something else.
  if (fields !== 5 && !cron.startsWith('@')) return counted(fields, 'field');
  if (cron.includes(':')) return 'a time with a colon';
  try {
    return cronOf({ cron, timeZone: 'UTC' }).nextRun() ? undefined : 'a date that never comes';
  } catch (error) {
    return (error as Error).message.replace(/^Cron\w*: /, '');
  }
}

export function isTimeZone(timeZone: string): boolean {
  try {
    // Node also accepts an offset, which would not follow daylight saving time.
    return /^[a-z]/i.test(new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone);
  } catch {
    return false;
  }
}

/** For each window, the opening that contains `time` or follows it. The earliest is first. */
export function openingsFrom(windows: readonly MaintenanceWindow[], time: number): Opening[] {
  const openings = windows.flatMap((window) => {
    const start = cronOf(window)
      .nextRun(new Date(time - window.duration * 1000))
      ?.getTime();
    return start === undefined ? [] : [{ start, end: endOf(windows, start), timeZone: window.timeZone }];
  });
  return openings.sort((a, b) => a.start - b.start);
}

/** The offset of a zone may change by half an hour in summer. */
const SEASONS = [new Date('2026-01-15T00:00:00Z'), new Date('2026-07-15T00:00:00Z')];

/** The minutes of an hour at which a window can open, on the clocks of `timeZone`. Zones may differ by a part of an hour. */
export function openingMinutes(window: MaintenanceWindow, timeZone: string): number[] {
  const [field = ''] = window.cron.trim().split(/\s+/);
  const hourly = cronOf({ cron: `${field.startsWith('@') ? 0 : field} * * * *`, timeZone: 'UTC' });
  const all = new Set(hourly.nextRuns(60, SEASONS[0]).map((start) => start.getUTCMinutes()));
  // A range like `10-20` is one opening.
  const first = [...all].filter((minute) => !all.has(minute - 1)).sort((a, b) => a - b);
  const shifts = SEASONS.map((time) => minuteIn(timeZone, time) - minuteIn(window.timeZone, time));
  return [...new Set(shifts.flatMap((shift) => first.map((minute) => (minute + shift + 60) % 60)))];
}

function minuteIn(timeZone: string, time: Date): number {
  return Number(time.toLocaleString('en', { timeZone, minute: 'numeric' }));
}

/** The first moment from `start` at which no window is open. */
function endOf(windows: readonly MaintenanceWindow[], start: number): number {
  let end = start;
  for (let joined = 0; joined < MOST_JOINED && end < start + HORIZON; joined++) {
    const before = new Date(end + 1000);
    const ends = windows.map(
      (window) => (cronOf(window).previousRuns(1, before)[0]?.getTime() ?? 0) + window.duration * 1000,
    );
    if (Math.max(...ends) <= end) break;
    end = Math.max(...ends);
  }
  return end;
}

/** Sun 2026-11-22 02:00 */
function localText(time: number, timeZone: string): string {
  const weekday = new Date(time).toLocaleDateString('en', { timeZone, weekday: 'short' });
  // Swedish dates have the order of ISO 8601.
  return `${weekday} ${new Date(time).toLocaleString('sv', { timeZone, dateStyle: 'short', timeStyle: 'short' })}`;
}

/** Sun 2026-11-22 02:00 to 06:00 (Europe/Berlin) */
export function openingText({ start, end, timeZone }: Opening): string {
  const from = localText(start, timeZone);
  const to = localText(end, timeZone);
  return `${from} to ${from.slice(0, -5) === to.slice(0, -5) ? to.slice(-5) : to} (${timeZone})`;
}

/** The open or the next window, as `plan` and `config check` show it. */
export interface NextWindow {
  /** UTC. */
  start: string;
  end: string;
  open: boolean;
  text: string;
}

/** Undefined without windows. */
export function nextWindow(windows: readonly MaintenanceWindow[], now: number): NextWindow | undefined {
  const [opening] = openingsFrom(windows, now);
  if (!opening) return undefined;
  const open = opening.start <= now;
  return {
    start: new Date(opening.start).toISOString(),
    end: new Date(opening.end).toISOString(),
    open,
    text: `${open ? 'A maintenance window is open' : 'Next maintenance window'}: ${openingText(opening)}.`,
  };
}
