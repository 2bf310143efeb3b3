import { diskHolderName, eachDisk, keyOf, SCRATCH, slotAt } from '../clients/diskSlots.js';
import { optionParts } from '../clients/proxmox/options.js';
import { readConfig } from '../clients/proxmox/reads.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { commandAfter } from '../runtime/findings/ways.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { giveToSpareVm, readPresence, spareVm } from './earlierDisk.js';
import {
  checkOwnedDisk,
  handOverProblem,
  moveToHolder,
  readPendingDetaches,
  refuseSnapshots,
  shutDown,
} from './handOver.js';
import { type Api, attachedVolume, type DiskUser, fileIn, isCsiVolume, volumeOwnerId } from './holder.js';
import type { Report } from '../runtime/contract/progress.js';

const refusal = refusalsAbout('storage');

/* Proxmox deletes a disk with the VM that owns it. The state may be old or wrong, so these functions ask Proxmox. */

/**
 * Call if the node's next VM has a data disk on the same host, but the state does not give it this one. Changes nothing.
 * @throws Refusal if the VM owns the disk: the node would start without its data.
 */
export async function refuseOwnedDisk(api: Api, user: DiskUser): Promise<void> {
  const { node, vmId } = user;
  const volume = await attachedVolume(api, user, user);
  if (volumeOwnerId(volume) !== vmId) return;
  const message = `The next VM of ${node} would not get its data disk (${volume}), because VM ${vmId} owns it.`;
  const remedy = commandAfter(`give the disk to ${diskHolderName(user)} first`, 'roll', '--replace', node);
  throw (await handOverProblem(api, user)) ?? refusal('data-disk-unprotected', { ...aboutVm(vmId), message, remedy });
}

/** Changes nothing. @throws Refusal if `saveDataDisks` could not give a disk to its holder. */
export async function checkSaving(api: Api, user: DiskUser): Promise<void> {
  for (const disk of await readDataDisks(api, user))
    if (await isAtRisk(api, disk, keyOf(disk))) await checkOwnedDisk(api, disk);
}

/**
 * Call before a VM is deleted whose data disks no next VM takes over in the same step. Shuts the VM down, so that they get the
 * last writes, and gives those that it owns to their holders. Safe to repeat.
 * @throws Refusal: then the VM must stay.
 */
export async function saveDataDisks(api: Api, user: DiskUser, report: Report): Promise<void> {
  const keys = (await readDataDisks(api, user)).map(keyOf);
  await checkSaving(api, user);
  // The stop makes such a disk an unused one. Only then can the deletion guard see and save it.
  if ((await readPendingDetaches(api, user)).length > 0) await shutDown(api, user);
  await saveDisks(api, user, keys, report);
}

/** The same for any disks of the VM. One that cannot be a data disk goes to the VM for the node's old disks. */
export async function saveDisks(api: Api, user: DiskUser, keys: string[], report: Report): Promise<void> {
  if (keys.length > 0) await shutDown(api, user);
  for (const key of keys) {
    if (!(await isAtRisk(api, user, key))) continue;
    const slot = slotAt(key);
    if (slot === undefined) {
      await refuseSnapshots(api, user, key);
      const spare = await giveToSpareVm(api, user, key);
      report(`VM ${spare.vmid} (${spareVm(user).name}) keeps its disk ${key}`);
      continue;
    }
    const disk = { ...user, slot };
    const way = await checkOwnedDisk(api, disk);
    if (way) report(`${diskHolderName(disk)} keeps its data disk as ${await moveToHolder(api, disk, way, report)}`);
  }
}

/** A node without a data disk may have a scratch disk, or a volume of Proxmox CSI, in that slot. */
export async function readDataDisks(api: Api, user: DiskUser): Promise<DiskUser[]> {
  const config = await readConfig(api, user);
  return eachDisk(user).filter((disk) => {
    const drive = config[keyOf(disk)];
    return drive !== undefined && !isCsiVolume(drive, user.vmId) && !optionParts(drive)['serial']?.startsWith(SCRATCH);
  });
}

/** Whether Proxmox would delete this disk with the VM. A disk that is lost already must not keep a dead node in the cluster. */
async function isAtRisk(api: Api, user: DiskUser, key: string): Promise<boolean> {
  const volume = fileIn((await readConfig(api, user))[key]) ?? '';
  return volumeOwnerId(volume) === user.vmId && (await readPresence(api, user, volume)) === 'there';
}
