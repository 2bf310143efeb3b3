import { isDeepStrictEqual } from 'node:util';
import type { StepInputs } from '@prox-ops/operations/step/step';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import type { GuardedNode, OneByOne } from '@prox-ops/operations/methods/settings/oneByOne';
import { withoutDefaults } from '@prox-ops/operations/vmOptions/vmArguments';
import * as pulumi from '@pulumi/pulumi';

/** Hooks that let the new settings of running nodes reach one node at a time, in every update. */
export type SettingsGuards = Record<'beforeConfiguration' | 'beforeVm' | 'afterVm', pulumi.ResourceHook>;

/** One for all nodes of an update. */
let oneByOne: OneByOne | undefined;

export function settingsGuards(
  node: Omit<GuardedNode, 'inputs'> & { inputs: Pick<StepInputs, 'node' | 'settings'> },
  access: pulumi.Output<StepInputs['access']>,
): SettingsGuards {
  const { name } = node.inputs.node;
  const guarded = async (): Promise<GuardedNode> => ({
    ...node,
    inputs: { ...node.inputs, access: await valueOf(access) },
  });
  return {
    beforeConfiguration: new pulumi.ResourceHook(`${name}-tries-configuration`, async ({ oldInputs, newInputs }) => {
      const configuration = await textIn(newInputs);
      if (riskyChanges(await textIn(oldInputs), configuration).length > 0)
        await queue().beforeConfiguration(await guarded(), configuration);
    }),
    beforeVm: new pulumi.ResourceHook(`${name}-waits-with-nics`, async ({ oldInputs, newInputs }) => {
      const [networkDevices, next] = [oldInputs, newInputs].map((inputs) =>
        withoutDefaults(inputs?.['networkDevices']),
      );
      if (!isDeepStrictEqual(networkDevices, next)) await queue().beforeVm(await guarded(), networkDevices, next);
    }),
    afterVm: new pulumi.ResourceHook(`${name}-works-with-nics`, () => oneByOne?.afterVm(name)),
  };
}

function queue(): OneByOne {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded only when a hook has work
  const operations = require('@prox-ops/operations/methods/settings/oneByOne') as { OneByOne: typeof OneByOne };
  return (oneByOne ??= new operations.OneByOne({ report: (line) => void pulumi.log.info(line) }));
}

/** A hook gets a secret as an output, or in a wrapper from older releases of the SDK. */
export function textIn(inputs: Record<string, unknown> | undefined): Promise<string> {
  const text = pulumi.runtime.unwrapRpcSecret(inputs?.['machineConfigurationInput'] ?? '') as pulumi.Input<string>;
  return valueOf(pulumi.output(text));
}

export function valueOf<T>(output: pulumi.Output<T>): Promise<T> {
  return new Promise((resolve) => output.apply(resolve));
}
