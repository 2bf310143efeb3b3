import { expressionProblem } from '@prox-ops/operations/checks/own/expression';
import type { OwnCheck } from '@prox-ops/operations/runtime/ownCheckDefinition';
import { Problem } from '../problem';
import { cronProblem, isTimeZone } from '../releases/windows';
import { rule, type Rule } from './rule';

const REQUIRED = ['apiVersion', 'kind', 'expr'] as const;
const OF_OBJECTS = [...REQUIRED, 'namespace', 'name', 'labelSelector'] as const;
const CRON = "five fields of cron (minute, hour, day, month, weekday), like '0 2 * * SUN'";

/** The section `rollout`. */
export const ROLLOUT_RULES: Rule[] = [
  // Timeouts leave enough time for each other.
  // The time is split between the tries, and each try needs enough for all of its passes.
  rule(['rollout'], ({ rollout: { healthCheckTimeout, healthTimeout, healthPasses, healthTries } }) => {
    const needed = healthTries * healthPasses * healthCheckTimeout;
    if (healthTimeout >= needed) return [];
    const expected = `at least healthTries x healthPasses x healthCheckTimeout = ${needed} s`;
    return [
      new Problem(
        ['rollout', 'healthTimeout'],
        expected,
        `${healthTimeout} s`,
        `The health checks could run out of time: they may need ${needed} s (healthTries x healthPasses x ` +
          `healthCheckTimeout), but healthTimeout is ${healthTimeout} s. Raise healthTimeout.`,
      ),
    ];
  }),

  // Each of the user's checks can run.
  rule(['rollout'], ({ rollout }) =>
    rollout.checks.flatMap((check, index) => problemsOf(check, ['rollout', 'checks', index])),
  ),

  // Each maintenance window opens at some time.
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

  // There is one way to Alertmanager.
  rule(['rollout'], ({ rollout: { silences } }) => {
    if (!silences) return [];
    const { url, service, labels, alerts } = silences;
    const at = ['rollout', 'silences'];
    if ((url === undefined) === (service === undefined))
      return [new Problem(at, 'either service or url', url === undefined ? 'neither' : 'both')];
    return labels.length + alerts.length > 0
      ? []
      : [
          new Problem(
            at,
            'an entry in labels or alerts',
            'none',
            'No alert would be silenced, because labels and alerts are both empty. Add an entry to one of them.',
          ),
        ];
  }),
];

function problemsOf(check: OwnCheck, at: PropertyKey[]): Problem[] {
  const forms = 'either command, or apiVersion, kind and expr';
  if (check.command !== undefined) {
    const others = OF_OBJECTS.filter((key) => check[key] !== undefined);
    return others.length > 0 ? [new Problem(at, forms, `command and ${others.join(', ')}`)] : [];
  }
  const problems: Problem[] = [];
  const missing = REQUIRED.filter((key) => check[key] === undefined);
  if (missing.length > 0) problems.push(new Problem(at, forms, `no ${missing.join(', ')}`));
  if (check.name !== undefined && check.labelSelector)
    problems.push(new Problem(at, 'either name or labelSelector', 'both'));
  if (check.apiVersion === 'v1' && check.kind === 'Secret')
    problems.push(
      new Problem(
        [...at, 'kind'],
        'a kind without secrets, because results appear in reports',
        'Secret',
        'A check cannot read Secrets, because its results appear in reports. Check another kind.',
      ),
    );
  const wrong = check.expr === undefined ? undefined : expressionProblem(check.expr);
  if (wrong !== undefined)
    problems.push(new Problem([...at, 'expr'], 'a CEL expression over object and status that is true or false', wrong));
  return problems;
}
