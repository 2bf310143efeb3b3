import type { Settings } from '../../runtime/contract/contract.js';
import type { Environment } from '../../runtime/contract/runContext.js';
import { type Check, fail, verdict, type CheckResult, symptom } from '../../cluster/check.js';
import type { Kubernetes } from '../../clients/kubernetes.js';
import { namespacedName, type KubeObject } from '../../clients/kubernetesObjects.js';
import { selects } from '../../scheduler/selectors.js';
import type { OwnCheck } from '../../runtime/contract/ownCheckDefinition.js';
import { resourceOfKind } from '../../workloads/operators.js';
import { runCheckCommand } from './command.js';
import { compileExpression } from './expression.js';

/** The checks of `rollout.checks`, in their order. Each id is its key in the stack file. */
export function ownChecks(
  { checks = [] }: Pick<Settings, 'checks'>,
  caller: { env: Environment; node?: string } = { env: process.env },
): Check[] {
  return checks.map((check, index) => {
    const { command, description, expr, kind } = check;
    const describe = (description ?? expr ?? `success of ${[command].flat().join(' ')}`).trim().replace(/\s+/g, ' ');
    return {
      id: `checks.${index}`,
      describe,
      how: command === undefined ? `Kubernetes: ${kind}` : 'a command of the stack file',
      run: (ctx) =>
        command === undefined
          ? checkObjects(ctx.session.kubernetes, check, describe)
          : runCheckCommand(ctx, command, describe, caller),
    };
  });
}

/** Passes if the expression is true for every selected object. A name or a label selector must select at least one. */
async function checkObjects(kubernetes: Kubernetes, check: OwnCheck, expected: string): Promise<CheckResult> {
  const { apiVersion = '', kind = '', namespace, name, labelSelector, expr = '' } = check;
  const api = `${apiVersion.includes('/') ? '/apis' : '/api'}/${apiVersion}`;
  const resource = await resourceOfKind(kubernetes, api, kind);
  const scope = resource?.namespaced === true && namespace !== undefined ? `/namespaces/${namespace}` : '';
  const list =
    resource && ((await kubernetes.readAny(`${api}${scope}/${resource.name}`)) as { items?: KubeObject[] } | undefined);
  const lacks = (found: string, what: string): CheckResult => fail(expected, found, `The cluster has no ${what}.`);
  if (!list) return lacks(`the cluster has no kind ${kind} in ${apiVersion}`, `kind ${kind} in ${apiVersion}`);
  const objects = (list.items ?? []).filter(
    ({ metadata }) => (name ?? metadata.name) === metadata.name && selects(labelSelector ?? {}, metadata.labels),
  );
  if (objects.length === 0 && (name !== undefined || labelSelector))
    return lacks(`no ${kind} ${name ?? 'with these labels'}`, `${kind} ${name ?? 'with the selected labels'}`);
  const judge = compileExpression(expr);
  const problems = objects.flatMap((object) => {
    // Items of a list have no kind.
    const why = judge({ ...object, apiVersion, kind });
    if (why === undefined) return [];
    const subject = `${kind} ${namespacedName(object)}`;
    const result = why === 'false' ? `is false for ${subject}` : `has no result for ${subject}: ${why}`;
    return [symptom(`${subject}: ${why}`, `The expression ${result}.`)];
  });
  return verdict(problems, expected, `${expected} (${objects.length} checked)`);
}
