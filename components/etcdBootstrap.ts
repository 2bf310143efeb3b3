import type * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { TalosSecrets } from './talosSecrets';

/** Starts etcd on the control plane with this address. lifecycle/etcdGuard.ts decides whether that is safe. */
export function bootstrapEtcd(
  name: string,
  address: string,
  { clientConfiguration }: TalosSecrets,
  options: pulumi.CustomResourceOptions,
): talos.machine.Bootstrap {
  return new talos.machine.Bootstrap(
    name,
    { node: address, clientConfiguration, timeouts: { create: '10m' } },
    // It must never be replaced: a second bootstrap fails with AlreadyExists, after retries until its timeout.
    { ...options, ignoreChanges: ['node', 'endpoint', 'clientConfiguration', 'timeouts'] },
  );
}
