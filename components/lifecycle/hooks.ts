import * as pulumi from '@pulumi/pulumi';
import { ProxmoxWriter } from '@prox-ops/operations/clients/proxmox/writer';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { prepareForEngine } from '@prox-ops/operations/runtime/findings/throughEngine';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import { printedProgress } from '@prox-ops/operations/runtime/contract/printedProgress';
import type { Progress, Report } from '@prox-ops/operations/runtime/contract/progress';

/** Whether a unit test has called `pulumi.runtime.setMocks`. No engine is then connected, so nothing can be changed. */
export function hasMocks(): boolean {
  return 'mocks' in (pulumi.runtime.getMonitor() ?? {});
}

/** Makes every hook of the components. Pulumi's mocks cannot register one, and would never run it. */
export function resourceHook(
  name: string,
  callback: pulumi.ResourceHookFunction,
  opts?: pulumi.ResourceHookOptions,
): pulumi.ResourceHook {
  const withFindings: pulumi.ResourceHookFunction = async (args) => {
    try {
      await callback(args);
    } catch (error) {
      prepareForEngine(error);
      throw error;
    }
  };
  if (!hasMocks()) return new pulumi.ResourceHook(name, withFindings, opts);
  // Every version of the SDK takes an object with this field for a hook that is registered.
  return { name, callback: withFindings, opts, __pulumiResourceHook: true } as pulumi.ResourceHook;
}

/** How a hook reports its progress. @param node absent: it is about the whole run. */
export function hookReport(node?: string): Report {
  return (text, kind) => logProgress({ ...(node !== undefined && { node }), text, kind });
}

export function logProgress(progress: Progress): void {
  void pulumi.log.info(printedProgress(progress));
}

/** A hook gets a secret as an output, or in a wrapper from older releases of the SDK. */
export function textIn(inputs: Record<string, unknown> | undefined): Promise<string> {
  const text = pulumi.runtime.unwrapRpcSecret(inputs?.['machineConfigurationInput'] ?? '') as pulumi.Input<string>;
  return awaitOutput(pulumi.output(text));
}

export function awaitOutput<T>(output: pulumi.Output<T>): Promise<T> {
  return new Promise((resolve) => output.apply(resolve));
}

export function writerOf({ endpoint, token }: ProxmoxAccess): ProxmoxWriter {
  return new ProxmoxWriter(endpoint, token, realClock);
}
