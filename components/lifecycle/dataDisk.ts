import type { DataDiskOrder, DiskUser } from '@prox-ops/operations/dataDisk/holder';
import type { ProxmoxAccess } from '@prox-ops/operations/vm/vmGuard';
import { diskHolderName } from '@prox-ops/operations/clients/diskSlots';
import * as pulumi from '@pulumi/pulumi';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { withDataDisk } from '@prox-ops/operations/dataDisk/custody';
import type { ClusterAccess } from '@prox-ops/operations/runtime/contract/contract';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { OwnResource } from './ownResource';
import { awaitOutput, resourceHook } from './hooks';

type Order = Omit<DataDiskOrder, 'description' | 'owner'> & {
  description: pulumi.Input<string>;
  owner: pulumi.Input<string | undefined>;
};

/** A node's data disk. It outlives the node's VM, and this resource: nothing that Pulumi does deletes the disk. */
export class DataDisk extends OwnResource {
  /** Its volume, like `local-lvm:vm-1008004-disk-0`. Empty while the node's VM owns the disk, and in a first preview. */
  declare readonly volume: pulumi.Output<string>;

  constructor(order: Order, proxmox: pulumi.Output<ProxmoxAccess>, opts: pulumi.CustomResourceOptions) {
    const inputs = { order, proxmox: pulumi.secret(proxmox), volume: '' };
    super('dataDiskProvider()', 'DataDisk', diskHolderName(order), inputs, { ...opts, retainOnDelete: true });
  }
}

/** The size of a node's data disk. It is separate, so that the disk's path is known in a preview that grows the disk. */
export class DataDiskSize extends OwnResource {
  /** @param disk `size` in GiB. @param vm id of the VM that it is attached to. A new VM may have a new disk. */
  constructor(
    disk: { node: string; vmId: number; host: string; size: number; slot?: number },
    vm: pulumi.Output<string>,
    proxmox: pulumi.Output<ProxmoxAccess>,
    opts: pulumi.CustomResourceOptions,
  ) {
    const inputs = { ...disk, proxmox: pulumi.secret(proxmox), vm };
    const options = { ...opts, deleteBeforeReplace: true };
    super('dataDiskSizeProvider()', 'DataDiskSize', `${diskHolderName(disk)}-size`, inputs, options);
  }
}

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
