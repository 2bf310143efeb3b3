import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { awaitEmptyEtcd } from '@prox-ops/operations/etcd/firstBootstrap';
import { awaitConfiguredMachine } from '@prox-ops/operations/node/ownMachine';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import type { ClusterAccess, NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import * as pulumi from '@pulumi/pulumi';
import { awaitOutput, resourceHook } from './hooks';

/**
 * A hook that lets the provider bootstrap etcd only on the first control plane, and only if none has its data.
 * @param timeout in seconds. @param refuseEmpty throws if etcd must come from a snapshot.
 */
export function etcdGuard(
  nodes: { first: NodeTarget; controlPlanes: NodeTarget[] },
  access: pulumi.Output<ClusterAccess>,
  timeout: number,
  refuseEmpty: () => void,
): pulumi.ResourceHook {
  return resourceHook('etcd-is-empty', async () => {
    refuseEmpty();
    const { talosconfig, proxmoxEndpoint, proxmoxToken } = await awaitOutput(access);
    const talos = new TalosCli(talosconfig);
    await awaitEmptyEtcd(
      nodes,
      { talos, proxmox: new ProxmoxClient(proxmoxEndpoint, proxmoxToken) },
      { clock: realClock, timeout, report: (message) => void pulumi.log.info(message) },
    );
    await awaitConfiguredMachine(nodes.first, talos);
  });
}
