import type { MaintenanceWindow } from '../config/windows';

/** Argo's cron has no last or nearest day, no nth weekday, and no 7 for Sunday. */
const DAYS_OF_ARGO = /^[\d*?,/-]+ \S+ ([0-6*?,/-]|SUN|MON|TUE|WED|THU|FRI|SAT)+$/i;

/** The schedule of a CronWorkflow that starts a run whenever the window opens. */
export function scheduleOf({ cron, duration, timeZone }: MaintenanceWindow): object {
  const [minute, hour, ...days] = cron.trim().split(/\s+/);
  const isKnown = hour === undefined || DAYS_OF_ARGO.test(days.join(' '));
  return {
    // On the other days, the run finds no open window and ends.
    schedules: [isKnown ? cron.trim() : `${minute} ${hour} * * *`],
    timezone: timeZone,
    concurrencyPolicy: 'Forbid',
    startingDeadlineSeconds: duration,
  };
}
