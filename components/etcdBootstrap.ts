import type * as pulumi from '@pulumi/pulumi';
import * as talos from '@pulumiverse/talos';
import type { TalosSecrets } from './talosSecrets';

/**
 * Create starts etcd on the control plane with this address, once lifecycle/etcdGuard.ts has found that safe. Delete does
 * nothing.
 */
export class EtcdBootstrap extends talos.machine.Bootstrap {
  constructor(
    name: string,
    address: string,
    { clientConfiguration }: TalosSecrets,
    options: pulumi.CustomResourceOptions,
  ) {
    super(
      name,
      { node: address, clientConfiguration, timeouts: { create: '10m' } },
      // It must never be replaced: a second bootstrap fails with AlreadyExists, after retries until its timeout.
      { ...options, ignoreChanges: ['node', 'endpoint', 'clientConfiguration', 'timeouts'] },
    );
  }
}
