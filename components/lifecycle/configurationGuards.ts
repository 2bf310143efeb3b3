import type { ApiServerRestarts } from '@prox-ops/operations/apiServer/apiServerRestarts';
import { runContext } from '@prox-ops/operations/lifecycle/runContext';
import type { StepInputs } from '@prox-ops/operations/lifecycle/step';
import * as pulumi from '@pulumi/pulumi';

type Operations = typeof import('@prox-ops/operations/apiServer/apiServerRestarts');

/** One for all control planes of an update. */
let restarts: ApiServerRestarts | undefined;

/** Hooks for the machine configuration of a control plane, so that API servers restart one at a time. */
export function configurationGuards(
  inputs: Pick<StepInputs, 'node' | 'settings'>,
  access: pulumi.Output<StepInputs['access']>,
): pulumi.ResourceHookBinding {
  const { name } = inputs.node;
  const hook = (when: 'before' | 'after'): pulumi.ResourceHook =>
    new pulumi.ResourceHook(`${when}-api-server-of-${name}-restarts`, async ({ oldInputs, newInputs }) => {
      // A Kubernetes update does the same itself, under the rollout lease.
      if (runContext().keptKubelets?.[name] !== undefined) return;
      // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded only when a hook runs
      const operations = require('@prox-ops/operations/apiServer/apiServerRestarts') as Operations;
      if (!operations.restartsStaticPods(await textIn(oldInputs), await textIn(newInputs))) return;
      restarts ??= new operations.ApiServerRestarts({ report: (line) => void pulumi.log.info(line) });
      await restarts[when]({ ...inputs, access: await valueOf(access) });
    });
  return { beforeUpdate: [hook('before')], afterUpdate: [hook('after')] };
}

/** A hook gets a secret as an output, or in a wrapper from older releases of the SDK. */
function textIn(inputs: Record<string, unknown> | undefined): Promise<string> {
  const text = pulumi.runtime.unwrapRpcSecret(inputs?.['machineConfigurationInput'] ?? '') as pulumi.Input<string>;
  return valueOf(pulumi.output(text));
}

function valueOf<T>(output: pulumi.Output<T>): Promise<T> {
  return new Promise((resolve) => output.apply(resolve));
}
