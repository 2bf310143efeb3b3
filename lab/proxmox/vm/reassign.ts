import { badParameters, refusal } from '../errors.js';
import type { Site } from '../site.js';
import { changeConfig } from './config.js';
import { isCdrom, parseDrive, printDrive } from './drives.js';
import { isInSnapshot, isTemplate, type Vm } from './model.js';
import { assertUnlocked, assertUnprotected } from './registry.js';

export interface Reassignment {
  disk: string;
  target: number;
  /** Key of the disk in the target VM. Default: its key in the source. */
  targetDisk?: string;
}

/**
 * Gives a disk to another VM on the same host. Its volume is renamed for the new owner; nothing is copied. Deleting the
 * old owner no longer deletes the disk, deleting the new one does.
 */
export function reassignDisk(site: Site, vm: Vm, order: Reassignment, user: string): string {
  const { disk, target, targetDisk = disk } = order;
  if (target === vm.vmid) throw badParameters({ 'target-vmid': 'must be different than source VMID to reassign disk' });
  checkReassignment(site, vm, disk, target, targetDisk);
  const id = `${vm.vmid}-${disk}>${target}-${targetDisk}`;
  return site.tasks.fork({ node: vm.host, type: 'qmmove', id, user }, () =>
    site.locks.hold(vm.vmid, async () => {
      site.vms.assertPresent(vm);
      const other = checkReassignment(site, vm, disk, target, targetDisk);
      const unused = /^unused\d+$/.test(targetDisk);
      const drive = parseDrive(vm.config[disk]!);
      const { volid } = site.volumes.rename(site.volumes.get(drive.file, vm.host), target);
      delete vm.config[disk];
      const value = unused ? volid : printDrive({ ...drive, file: volid });
      if (unused) await site.locks.hold(target, () => void (other.config[targetDisk] = value));
      else await changeConfig(site, other, { set: { [targetDisk]: value }, remove: [], force: false }, user);
    }),
  );
}

/** @returns the target VM. */
function checkReassignment(site: Site, vm: Vm, disk: string, target: number, targetDisk: string): Vm {
  const other = site.vms.find(target);
  if (!other) throw refusal(`could not find target VM ${target}`);
  if (other.host !== vm.host) throw refusal(`Both VMs need to be on the same node (${vm.host} != ${other.host})`);
  assertUnlocked(vm);
  assertUnlocked(other);
  if (site.world.inventory.release !== '8.4') assertUnprotected(vm.config, "Can't move disks from protected VMs");
  if (isTemplate(vm) || isTemplate(other)) throw refusal("Can't move disks from or to template VMs");
  const value = vm.config[disk];
  if (value === undefined) throw refusal(`Disk '${disk}' for VM '${vm.vmid}' does not exist`);
  if (other.config[targetDisk] !== undefined)
    throw refusal(`Target disk key '${targetDisk}' is already in use for VM '${target}'`);
  if (isCdrom(parseDrive(value))) throw refusal("CD drive contents can't be moved to another VM");
  if (isInSnapshot(vm, parseDrive(value).file)) throw refusal("Can't move disk used by a snapshot to another VM");
  if (vm.power && !/^unused\d+$/.test(disk))
    throw refusal('Cannot move disk to another VM while the source VM is running - detach first');
  return other;
}
