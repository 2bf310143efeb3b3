import { sizeIn } from '../clients/proxmox/options.js';
import { type Api, isCsiVolume } from './holder.js';
import { keyOf, type Slots } from '../clients/diskSlots.js';
import { guestPath, readConfig } from '../clients/proxmox/reads.js';

/**
 * Grows the data disk through the VM that it is attached to. The VM's own provider refuses this, because another VM owns
 * the disk. Safe to repeat.
 * @param size in GiB.
 */
export async function growDataDisk(
  api: Api,
  disk: Slots & { vmId: number; host: string; size: number },
): Promise<void> {
  const { vmId, host, size } = disk;
  const key = keyOf(disk);
  const path = guestPath(disk);
  const config = await readConfig(api, disk);
  const found = sizeIn(config[key]);
  if (found === undefined || found >= size || isCsiVolume(config[key], vmId)) return;
  await api.untilUnlocked(path);
  await api.task(host, 'PUT', `${path}/resize?disk=${key}&size=${size}G`);
}
