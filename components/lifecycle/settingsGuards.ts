import { isDeepStrictEqual } from 'node:util';
import type { StepInputs } from '@prox-ops/operations/step/step';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import type { GuardedNode, OneByOne } from '@prox-ops/operations/methods/settings/oneByOne';
import { withoutDefaults } from '@prox-ops/operations/vmOptions/vmArguments';
import type * as pulumi from '@pulumi/pulumi';
import type { NextMachine } from '@prox-ops/operations/runtime/contract/contract';
import { type HarmfulStep, permissionIn, requirePermission } from '@prox-ops/operations/step/permitted';
import { plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { resourceHook, awaitOutput, logProgress, textIn } from './hooks';

/** Hooks that let the new settings of running nodes reach one node at a time, and only as a run has planned. */
export type SettingsGuards = Record<'beforeConfiguration' | 'beforeVm' | 'afterVm', pulumi.ResourceHook>;

/** One for all nodes of an update. */
let oneByOne: OneByOne | undefined;

/** @param whileOff the properties for which the provider powers a VM off. @param direct only in a direct `pulumi up`. */
export function settingsGuards(
  node: Omit<GuardedNode, 'inputs'> & { inputs: Pick<StepInputs, 'node' | 'settings'> },
  access: pulumi.Output<StepInputs['access']>,
  whileOff: readonly string[],
  direct: Omit<NextMachine, 'configuration'> | undefined,
): SettingsGuards {
  const { name } = node.inputs.node;
  const guarded = async (): Promise<GuardedNode> => ({
    ...node,
    inputs: { ...node.inputs, access: await awaitOutput(access) },
  });
  return {
    beforeConfiguration: resourceHook(`${name}-tries-configuration`, async ({ oldInputs, newInputs }) => {
      const [previous, configuration] = await Promise.all([textIn(oldInputs), textIn(newInputs)]);
      if (previous !== configuration) refuseUnplanned(name, 'configure');
      if (previous !== configuration && direct)
        await queue().beforeDirectUpdate(await guarded(), previous, { ...direct, configuration });
      if (riskyChanges(previous, configuration).length > 0)
        await queue().beforeConfiguration(await guarded(), configuration);
    }),
    beforeVm: resourceHook(`${name}-waits-with-nics`, async ({ oldInputs, newInputs }) => {
      if (differsIn(whileOff, oldInputs, newInputs)) refuseUnplanned(name, 'stop');
      const [networkDevices, next] = [oldInputs, newInputs].map((inputs) =>
        withoutDefaults(inputs?.['networkDevices']),
      );
      if (!isDeepStrictEqual(networkDevices, next)) await queue().beforeVm(await guarded(), networkDevices, next);
    }),
    afterVm: resourceHook(`${name}-works-with-nics`, () => oneByOne?.afterVm(name)),
  };
}

function refuseUnplanned(node: string, harm: HarmfulStep): void {
  requirePermission(node, harm, permissionIn(process.env, node));
}

/** Whether the VM would get other options for these properties. A default that is only spelled out does not count. */
function differsIn(
  properties: readonly string[],
  oldInputs: object = {},
  newInputs: Record<string, unknown> = {},
): boolean {
  const next = Object.fromEntries(properties.map((property) => [property, newInputs[property]]));
  return !isDeepStrictEqual(plannedOptions(oldInputs), plannedOptions({ ...oldInputs, ...next }));
}

function queue(): OneByOne {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded only when a hook has work
  const operations = require('@prox-ops/operations/methods/settings/oneByOne') as { OneByOne: typeof OneByOne };
  return (oneByOne ??= new operations.OneByOne({ report: logProgress }));
}
