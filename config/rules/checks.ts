import type { OwnCheck } from '@prox-ops/operations/runtime/ownCheckDefinition';
import { expressionProblem } from '@prox-ops/operations/checks/own/expression';
import { Problem } from '../problem';
import { rule, type Rule } from './rule';

const REQUIRED = ['apiVersion', 'kind', 'expr'] as const;
const OF_OBJECTS = [...REQUIRED, 'namespace', 'name', 'labelSelector'] as const;

/** Each of the user's checks can run. */
export const CHECK_RULES: Rule[] = [
  rule(['rollout'], ({ rollout }) =>
    rollout.checks.flatMap((check, index) => problemsOf(check, ['rollout', 'checks', index])),
  ),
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
    problems.push(new Problem([...at, 'kind'], 'a kind without secrets, because results appear in reports', 'Secret'));
  const wrong = check.expr === undefined ? undefined : expressionProblem(check.expr);
  if (wrong !== undefined)
    problems.push(new Problem([...at, 'expr'], 'a CEL expression over object and status that is true or false', wrong));
  return problems;
}
