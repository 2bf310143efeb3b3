import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { type Api, type DiskUser, findHolder, heldVolume } from '@prox-ops/operations/dataDisk/holder';
import { onError, PreconditionFailed } from '@prox-ops/operations/runtime/errors';
import { listOf, mapping, type Mapping, withValueAt } from '../../../config/reading/values';
import { nodeOf } from '../../run/urn';
import { plain, type StateEntry } from '../deployment';
import { DATA_DISK_TYPE, VM_TYPE } from '../state';

/**
 * Before a VM that owns its data disk is replaced, the engine records the name that the disk will have in the next VM. If that
 * VM never gets the disk, the name must go again: it would replace the VM that has stayed, or name a disk that does not exist.
 * @returns how many names were removed.
 */
export async function forgetPromisedVolumes(
  resources: StateEntry[],
  { proxmox, vms }: { proxmox: { writer: Api }; vms: ProxmoxRow[] },
): Promise<number> {
  let count = 0;
  for (const entry of resources.filter(({ type }) => type === DATA_DISK_TYPE)) {
    const { order, volume = '' } = plain(entry.outputs ?? {}) as { order: DiskUser; volume?: string };
    const vm = resources.find(({ type, urn, parent }) => type === VM_TYPE && nodeOf(urn, parent) === order.node);
    const inputs = mapping(plain(vm?.inputs));
    const disk = listOf(inputs['disks']).find((one) => mapping(one)['interface'] === keyOf(order));
    if (volume === '' || disk === undefined || mapping(disk)['pathInDatastore']) continue;
    const user = { ...order, vmId: Number(inputs['vmId']) };
    if (!vms.some(({ vmid }) => vmid === user.vmId) && !(await isHolderEmpty(proxmox.writer, vms, user))) continue;
    // With the description of the next VM, a direct `pulumi up` would not see that the disk needs its holder.
    const asBefore = (side: unknown): Mapping =>
      mapping(withValueAt(side, ['order', 'description'], inputs['description']));
    entry.inputs = asBefore(entry.inputs);
    entry.outputs = { ...asBefore(entry.outputs), volume: '' };
    count++;
  }
  return count;
}

async function isHolderEmpty(api: Api, vms: ProxmoxRow[], user: DiskUser): Promise<boolean> {
  const read = async (): Promise<boolean> => {
    const holder = await findHolder(api, vms, user);
    return holder !== undefined && (await heldVolume(api, holder)) === undefined;
  };
  return read().catch(onError([ProxmoxError, PreconditionFailed], () => false));
}
