import { slotAt } from '@prox-ops/operations/clients/diskSlots';
import type { DataDiskPlan } from './placement';
import type { VmArguments } from '../shapes/vm';

export { SCRATCH } from '@prox-ops/operations/clients/diskSlots';

/** The disks of `vm.disks` that have a size. Proxmox creates them with each VM, and deletes them with it. */
export function scratchDisksOf({ vm, storage }: { vm: VmArguments; storage: string }): DataDiskPlan[] {
  const disks = Object.entries(vm.disks ?? {}).flatMap(([key, disk]) => {
    const { size = 0, datastoreId = storage } = disk as { size?: number; datastoreId?: string };
    const slot = slotAt(key);
    return size > 0 && slot !== undefined ? [{ slot, size, storage: datastoreId }] : [];
  });
  return disks.sort((left, right) => left.slot - right.slot);
}
