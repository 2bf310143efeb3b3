import { diskHolderName } from '../clients/diskSlots.js';
import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { assertIdIsAllowed, isIdFree } from '../clients/proxmox/ids.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { type GuestConfig, guestPath, readConfig } from '../clients/proxmox/reads.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { isProvenMissing, readStorageEntries, storageOfVolume, volumeExists } from '../clients/proxmox/volumes.js';
import { onError } from '../runtime/errors.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { ended } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';
import {
  type Api,
  DISK,
  type DiskUser,
  fileIn,
  heldVolume,
  holderId,
  protectHolder,
  reassign,
  withoutProtection,
} from './holder.js';
import { ownerByTag, withOwnershipTag } from '../clients/proxmox/ownershipTag.js';
import { deleteVm } from '../deletion/refusal.js';
import { NO_VM, readCustody } from './custody.js';
import type { Report } from '../runtime/contract/progress.js';

const refusal = refusalsAbout('storage');

/*
 * After Move Storage, or a restore over the node's VM, that VM owns the data disk, and the holder has an earlier copy or only
 * its name. The holder needs that place back. A copy is never deleted: after a restore, it has the newest data.
 */

/** No data disk has this slot, so no holder has the id that follows from it. */
const SPARE_SLOT = 31;
const SPARE_TAG = 'old-disks-of-';

/** The protected VM that keeps the disks which a node no longer uses. */
export function spareVm({ node, vmId }: Pick<DiskUser, 'node' | 'vmId'>) {
  return {
    firstId: holderId(vmId, SPARE_SLOT),
    name: `${node}-old-disks`,
    tags: ['prox-ops', `${SPARE_TAG}${node}`],
  };
}

/** Undefined if a VM with these tags keeps no old disks. */
export function nodeOfSpareVm(tags: readonly string[]): string | undefined {
  return tags.includes('prox-ops') ? tags.find((tag) => tag.startsWith(SPARE_TAG))?.slice(SPARE_TAG.length) : undefined;
}

export function findSpareVm(rows: ProxmoxRow[], user: DiskUser): ProxmoxRow | undefined {
  const { tags } = spareVm(user);
  return rows
    .filter((row) => row.node === user.host && tags.every((tag) => tagsIn(row.tags).includes(tag)))
    .find((row) => ownerByTag(tagsIn(row.tags), user.owner, row.vmid) !== 'other cluster');
}

/** The first key for an unused disk that the VM does not have. */
export function freeUnusedKey(config: GuestConfig): string {
  let free = 0;
  while (config[`unused${free}`] !== undefined) free++;
  return `unused${free}`;
}

export interface EarlierDisk {
  volume: string;
  is: 'there' | 'gone' | 'without storage';
}

/** What the holder has while the node's VM owns the data disk. Changes nothing. @throws Refusal. */
export async function earlierDisk(api: Api, user: DiskUser, holder: ProxmoxRow): Promise<EarlierDisk | undefined> {
  const volume = await heldVolume(api, holder);
  const config = await readConfig(api, holder);
  const disks = Object.keys(config).filter((key) => DISK.test(key));
  if (disks.length > 1 || disks.some((key) => key !== 'unused0'))
    throw refusal('data-disk-holder-changed', {
      ...aboutVm(holder.vmid),
      message: `VM ${holder.vmid} (${diskHolderName(user)}) cannot take the data disk of ${user.node}, because it has the disks ${disks.join(', ')}.`,
      remedy: { fix: 'turn off its protection in Proxmox, and give them to another VM (Disk Action, Reassign Owner)' },
    });
  if (volume === undefined) return undefined;
  return { volume, is: await readPresence(api, { ...user, host: holder.node }, volume) };
}

/** @throws Refusal if Proxmox cannot show whether the volume exists. */
export async function readPresence(api: Api, { node, host }: DiskUser, volume: string): Promise<EarlierDisk['is']> {
  const storage = storageOfVolume(volume);
  if (!(await readStorageEntries(api)).some((one) => one.storage === storage)) return 'without storage';
  const exists = await provenToExist(api, host, volume).catch((error: unknown) => {
    if (!(error instanceof ProxmoxError)) throw error;
    throw refusal('vm-storage-unavailable', {
      object: volume,
      message: `Proxmox cannot show whether ${volume}, a data disk of ${node}, still exists: ${ended(error.message)}`,
      remedy: { fix: `make the storage ${storage} available on ${host}, or remove it (Datacenter, Storage)` },
    });
  });
  return exists ? 'there' : 'gone';
}

/** @throws ProxmoxError if neither that nor the opposite is certain. */
async function provenToExist(api: Api, host: string, volume: string): Promise<boolean> {
  if (await volumeExists(api, host, volume)) return true;
  if (await isProvenMissing(api, host, volume)) return false;
  throw new ProxmoxError('it cannot read that volume, and lists nothing on its storage');
}

/**
 * Makes room for the disk that the node's VM owns. Safe to repeat.
 * @returns whether the holder is still there. One on another host cannot take a disk, and is removed once it is empty.
 */
export async function vacateHolder(api: Api, user: DiskUser, holder: ProxmoxRow, report: Report): Promise<boolean> {
  const earlier = await earlierDisk(api, user, holder);
  const path = guestPath(holder);
  if (earlier) await forgetEntries(api, user, earlier.volume);
  if (earlier?.is === 'there') {
    const spare = await provideSpareVm(api, { ...user, host: holder.node });
    await releaseHeldDisk(api, holder, spare);
    report(
      `VM ${spare.vmid} (${spareVm(user).name}) keeps the earlier copy of its data disk. ` +
        `When you no longer need that, this shows how to delete it: ${proxOps('orphans')}`,
      'left to do',
    );
  }
  if (earlier?.is === 'without storage')
    await withoutProtection(api, holder, () => api.call('PUT', `${path}/config?delete=unused0`));
  if (earlier?.is !== 'gone' && holder.node === user.host) return true;
  await removeEmptyHolder(api, user, holder);
  return false;
}

/** Also for a holder that lists a missing disk: on Ceph, Proxmox cannot remove only that entry. */
export async function removeEmptyHolder(api: Api, { owner }: DiskUser, holder: ProxmoxRow): Promise<void> {
  await deleteVm(
    { kind: 'holder', vmId: holder.vmid, disks: [] },
    { api, owner },
    { holds: 'nothing', unmarked: true },
  );
}

/** Move Storage lists the original as an unused disk of the node's VM. That VM does not own it, so only the entry goes. */
async function forgetEntries(api: Api, user: DiskUser, volume: string): Promise<void> {
  const config = await readConfig(api, user);
  for (const key of Object.keys(config))
    if (key.startsWith('unused') && fileIn(config[key]) === volume)
      await api.call('PUT', `${guestPath(user)}/config?delete=${key}`);
}

/** Gives the disk of a holder to another VM, as an unused disk. */
export async function releaseHeldDisk(api: Api, holder: ProxmoxRow, to: ProxmoxRow): Promise<void> {
  const key = freeUnusedKey(await readConfig(api, to));
  await withoutProtection(api, holder, () => reassign(api, holder, 'unused0', to, key));
}

/**
 * For a run that was killed while the holder made room, and does not continue with that. A failure must not keep the node
 * off: `status` names the disk until its holder has it.
 */
export async function protectHolderAgain(api: Api, user: DiskUser): Promise<void> {
  const { holder } = await readCustody(api, user, { config: NO_VM });
  if (!holder) return;
  await readConfig(api, holder)
    .then(({ protection }) => (protection === 1 ? undefined : protectHolder(api, holder)))
    .catch(onError([ProxmoxError], () => undefined));
}

/** @param key of a disk of the node's VM. @returns the VM that has the disk now. */
export async function giveToSpareVm(api: Api, user: DiskUser, key: string): Promise<ProxmoxRow> {
  const spare = await provideSpareVm(api, user);
  await reassign(api, user, key, spare, freeUnusedKey(await readConfig(api, spare)));
  return spare;
}

async function provideSpareVm(api: Api, user: DiskUser): Promise<ProxmoxRow> {
  const { host, node } = user;
  const known = findSpareVm(await machines(api), user);
  if (known) return known;
  const { firstId, name, tags } = spareVm(user);
  for (let vmid = firstId; ; vmid++) {
    await assertIdIsAllowed(api, vmid);
    if (!(await isIdFree(api, vmid))) continue;
    const options = new URLSearchParams({
      vmid: String(vmid),
      name,
      tags: withOwnershipTag(tags, user.owner, vmid).join(';'),
      description: `Keeps disks that ${node} no longer uses. When you no longer need their data, delete this VM.`,
      protection: '1',
      memory: '16',
    });
    await api.task(host, 'POST', `/nodes/${host}/qemu?${options.toString()}`);
    return { vmid, node: host, type: 'qemu' };
  }
}
