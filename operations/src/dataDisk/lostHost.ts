import { machines } from '../clients/proxmox/guests.js';
import { readConfig, readStorages, readVolumes } from '../clients/proxmox/reads.js';
import { type Api, type DiskUser, findHolder, heldVolume } from './holder.js';
import { isRestored } from './restoredDisk.js';

/**
 * Whether a node whose host is lost finds its data on its next host: on a disk that `restore-disk` has brought back, or on
 * shared storage. Any other disk there is empty, or left from an earlier stay. Changes nothing.
 * @param disk with the next host. @param recorded its volume in the state.
 */
export async function outlivesHost(api: Api, disk: DiskUser, recorded: string | undefined): Promise<boolean> {
  const holder = await findHolder(api, await machines(api), disk);
  const held = holder && (await heldVolume(api, holder));
  if (holder && held !== undefined && isRestored((await readConfig(api, holder)).tags)) return true;
  const volume = !holder || held === recorded ? recorded : undefined;
  const storages = await readStorages(api, disk.host, { onlyEnabled: true });
  const shared = storages.find(({ storage, shared }) => shared === 1 && volume?.startsWith(`${storage}:`));
  if (!shared) return false;
  return (await readVolumes(api, disk.host, shared.storage, 'images')).some(({ volid }) => volid === volume);
}
