import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { withDataDisk } from '@prox-ops/operations/dataDisk/custody';
import type { DiskUser } from '@prox-ops/operations/dataDisk/holder';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type * as pulumi from '@pulumi/pulumi';
import { awaitOutput } from './settingsGuards';
import { resourceHook } from './mocks';

/**
 * Hooks that keep a direct `pulumi up` from giving an existing data disk to a cluster without etcd. The commands check this
 * before they change anything. A data disk is created long before the bootstrap, so the update ends without an etcd.
 */
export function oldDiskGuards(disk: DiskUser, access: pulumi.Output<ClusterAccess>): pulumi.ResourceHook[] {
  if (Object.keys(runContext()).length > 0) return [];
  const refuse = async (): Promise<void> => {
    const { proxmoxEndpoint, proxmoxToken, talosconfig, controlPlanes } = await awaitOutput(access);
    if ((await withDataDisk(new ProxmoxClient(proxmoxEndpoint, proxmoxToken).writer, [disk])).length === 0) return;
    const talos = new TalosCli(talosconfig);
    await Promise.any(controlPlanes.map((address) => talos.etcdStatus(address))).catch(() => {
      throw new Error(
        `${disk.node} did not get its existing data disk, because no etcd answers, and an empty one would not know the volumes on it. ` +
          `To build the cluster again: ${proxOps('rebuild')}`,
      );
    });
  };
  return [resourceHook(`${disk.node}-data-${disk.slot ?? 1}-has-its-etcd`, refuse)];
}
