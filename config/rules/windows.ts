import { Problem } from '../problem';
import { cronProblem, isTimeZone } from '../windows';
import { rule, type Rule } from './rule';

const CRON = "five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN'";

/** Each maintenance window opens at some time. */
export const WINDOW_RULES: Rule[] = [
  rule(['rollout'], ({ rollout }) =>
    rollout.windows.flatMap(({ cron, timeZone }, index) => {
      const at = ['rollout', 'windows', index];
      const wrong = cronProblem(cron);
      return [
        ...(wrong === undefined ? [] : [new Problem([...at, 'cron'], CRON, `'${cron}': ${wrong}`)]),
        ...(isTimeZone(timeZone)
          ? []
          : [new Problem([...at, 'timeZone'], 'the name of a time zone, like Europe/Berlin or UTC', `'${timeZone}'`)]),
      ];
    }),
  ),
];
