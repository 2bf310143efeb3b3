import * as pulumi from '@pulumi/pulumi';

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
  if (!hasMocks()) return new pulumi.ResourceHook(name, callback, opts);
  // Every version of the SDK takes an object with this field for a hook that is registered.
  return { name, callback, opts, __pulumiResourceHook: true } as pulumi.ResourceHook;
}
