/** A service of Talos, or of an extension. */
export interface TalosService {
  name: string;
  /** Waiting, Preparing, Running, Finished, Failed ... */
  state: string;
  /** Its health check fails. Not every service has one. */
  isUnhealthy: boolean;
  /** Its last event, and how long ago that was. */
  event: string;
  secondsAgo: number;
}

/** NODE, SERVICE, STATE, HEALTH, LAST CHANGE and LAST EVENT. An event may continue on further lines, which shifts the columns. */
const ROW = /^\S+ +(\S+) +([A-Z]\w+) +(OK|Fail|\?) +(\S*) +ago *(.*)$/gm;
const SECONDS: Record<string, number> = { h: 3600, m: 60, s: 1 };

/** The output of `talosctl service`, which has no JSON form. */
export function parseServices(text: string): TalosService[] {
  return [...text.matchAll(ROW)].map(([, name = '', state = '', health, age = '', event = '']) => ({
    name,
    state,
    isUnhealthy: health === 'Fail',
    event: event.trim(),
    secondsAgo: [...age.matchAll(/(-?\d+)([hms])/g)].reduce(
      (sum, [, count, unit = '']) => sum + Number(count) * (SECONDS[unit] ?? 0),
      0,
    ),
  }));
}
