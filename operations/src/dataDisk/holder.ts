import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { assertIdIsAllowed, isIdFree } from '../clients/proxmox/ids.js';
import type { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { onError } from '../runtime/errors.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { runOn } from '../runtime/findings/ways.js';
import { diskHolderName, keyOf, SERIAL, serialOf, slotAt, type Slots } from '../clients/diskSlots.js';
import { type GuestConfig, type GuestPlace, guestPath, readConfig, readVolumes } from '../clients/proxmox/reads.js';
import { isHostDown, ProxmoxError } from '../clients/proxmox/request.js';
import { readStorageEntries, storageOfVolume } from '../clients/proxmox/volumes.js';
import { fileIn, volumeOwnerId } from '../clients/proxmox/drives.js';
import { withOwnershipTag } from '../clients/proxmox/ownershipTag.js';

const refusal = refusalsAbout('storage');

export { DISK, fileIn, volumeOwnerId } from '../clients/proxmox/drives.js';

/**
 * A data disk belongs to its own VM, the holder, which never runs and is protected. Proxmox deletes a disk only with its
 * owner, so whatever deletes the node's VM, the disk stays. The node's VM attaches it by its path.
 */

/** The node that a data disk is for. */
export interface DiskUser extends Slots {
  cluster: string;
  /** See `ownerHash`. Absent: the holder gets its ownership tag later. */
  owner?: string | undefined;
  node: string;
  /** The node's VM. */
  vmId: number;
  host: string;
}

/** A node's data disk as the stack file describes it. */
export interface DataDiskOrder extends DiskUser {
  /** Only for a new disk: an existing one stays where it is. */
  storage: string;
  /** GiB. */
  size: number;
  /**
   * The description that the node's VM should have. If the VM has another one, this update replaces it. Empty: a changed
   * description does not replace it.
   */
  description: string;
}

/** Holders have ids far from those that people choose, so that no planned VM id is taken. */
const FIRST_ID = 1_000_000;
const LAST_ID = 999_999_999;
const OF_NODE = new RegExp(`^${SERIAL}-of-(.+)$`);
/** Proxmox CSI gives its volumes this owner by default. No such VM exists. */
const CSI_OWNER = 9999;

export type Api = Pick<ProxmoxWriter, 'call' | 'task' | 'untilUnlocked'>;

export function sharedDiskText(node: string, volume: string, other: ProxmoxRow): string {
  return `VM ${other.vmid} on ${other.node} also uses the data disk of ${node} (${volume}), and two running VMs would destroy its file system.`;
}

/** Slots of a VM's configuration whose disks the VM can write to. */
export const ATTACHED = /^(scsi|virtio|sata|ide)\d+$/;

/** Another VM that has the node's data disk, and how to detach it. Two running VMs with one disk destroy its file system. */
export async function otherUser(
  api: Api,
  rows: ProxmoxRow[],
  { vmId, host }: Pick<DiskUser, 'vmId' | 'host'>,
  volume: string,
): Promise<{ row: ProxmoxRow; detach: string } | undefined> {
  const shared = (await sharedStorages(api)).has(volume.split(':')[0] ?? '');
  const others = rows.filter(
    ({ vmid, node }) => vmid !== vmId && vmid !== volumeOwnerId(volume) && (shared || node === host),
  );
  const found = others.map(async (row) => {
    const config = await readConfig(api, row).catch(async (error: unknown): Promise<GuestConfig> => {
      // The VMs of a host that is down have no status, and cannot be read. A VM may also have been deleted or migrated.
      const now = (await machines(api)).find(({ vmid }) => vmid === row.vmid);
      return !now || (now.status ?? 'unknown') === 'unknown' || isHostDown(error) ? {} : readConfig(api, now);
    });
    const slot = Object.keys(config).find((key) => ATTACHED.test(key) && fileIn(config[key]) === volume);
    const detach = `shut VM ${row.vmid} down and detach the disk: qm set ${row.vmid} --delete ${slot}`;
    return slot === undefined ? [] : [{ row, detach }];
  });
  return (await Promise.all(found)).flat()[0];
}

/** The name that Proxmox gives to the first disk of another VM. */
export function volumeAfterMove(volume: string, holder: number): string {
  return volume.replace(/:\d+\//, `:${holder}/`).replace(/vm-\d+-disk-\d+/, `vm-${holder}-disk-0`);
}

/** Whether two volumes have the same storage and format. */
export function isAlike(volume: string, other: string): boolean {
  return volumeAfterMove(volume, 0) === volumeAfterMove(other, 0);
}

/** The name that a data disk of the node's VM gets from its holder, also if that does not exist yet. */
export async function volumeInHolder(api: Api, user: DiskUser, own: string, holder?: ProxmoxRow): Promise<string> {
  const storage = storageOfVolume(own);
  const id = holder?.vmid ?? (await freeId(api, { ...user, storage }));
  // Proxmox takes the first free number. The holder's disk makes room before. Without a list, the hand-over checks the name.
  const held = holder && (await heldVolume(api, holder));
  const volumes = await readVolumes(api, user.host, storage, 'images').catch(onError([ProxmoxError], () => []));
  const taken = volumes.flatMap(({ volid }) =>
    volid === held ? [] : (new RegExp(`-${id}-disk-(\\d+)`).exec(volid)?.[1] ?? []),
  );
  let number = 0;
  while (taken.includes(String(number))) number++;
  return volumeAfterMove(own, id).replace('-disk-0', `-disk-${number}`);
}

/** Gives a disk to another VM on the same host. Proxmox only renames the volume, and since 9.3 takes none from a protected VM. */
export function reassign(api: Api, from: GuestPlace, key: string, to: ProxmoxRow, target: string): Promise<void> {
  const path = `${guestPath(from)}/move_disk?disk=${key}&target-vmid=${to.vmid}&target-disk=${target}`;
  return api.task('vmId' in from ? from.host : from.node, 'POST', path);
}

export async function protectHolder(api: Api, holder: ProxmoxRow): Promise<void> {
  await api.call('PUT', `${guestPath(holder)}/config?protection=1`);
}

/** Lifts the protection of a holder for one request. After a killed run, resuming and aborting both protect it again. */
export async function withoutProtection(api: Api, holder: ProxmoxRow, request: () => Promise<unknown>): Promise<void> {
  try {
    await api.call('PUT', `${guestPath(holder)}/config?protection=0`);
    await request();
  } catch (error) {
    // The first error is the one that says why.
    await protectHolder(api, holder).catch(() => undefined);
    throw error;
  }
  await protectHolder(api, holder);
}

/** Call before a disk of any other VM is reassigned. Its protection is the owner's, so no run lifts it. */
export function refuseProtectedSource({ vmId, host }: { vmId: number; host: string }, config: GuestConfig): void {
  if (config.protection !== 1) return;
  throw refusal('vm-protected', {
    ...aboutVm(vmId),
    message: `VM ${vmId} is protected, so its data disk cannot be given to the holder.`,
    remedy: { fix: runOn(host, 'qm', 'set', vmId, '--protection', 0) },
  });
}

/**
 * Tags identify the holder, because Proxmox lists them even while a host is offline.
 * @param vmId its id, for its ownership tag.
 */
export function holderTags(
  { cluster, node, slot, owner }: Pick<DataDiskOrder, 'cluster' | 'node' | 'slot' | 'owner'>,
  vmId?: number,
): string[] {
  const tags = ['prox-ops', cluster, `${serialOf(slot)}-of-${node}`];
  return vmId === undefined ? tags : withOwnershipTag(tags, owner, vmId);
}

/** The node whose data disk belongs to a VM with these tags; undefined if it is no holder of the cluster. */
export function nodeOfHolder(tags: readonly string[], cluster: string): string | undefined {
  return diskOfHolder(tags, cluster)?.node;
}

export function diskOfHolder(tags: readonly string[], cluster: string): { node: string; slot: number } | undefined {
  if (!tags.includes('prox-ops') || !tags.includes(cluster)) return undefined;
  const [, slot = '', node] = OF_NODE.exec(tags.find((tag) => OF_NODE.test(tag)) ?? '') ?? [];
  return node === undefined ? undefined : { node, slot: slotAt(slot.slice(1)) ?? Number(slot || 1) };
}

/** Commands for the disk's host. Proxmox finds the disk again by the id in its name. */
export function restoreHolder(user: DiskUser, volume: string | undefined, holder?: ProxmoxRow): string {
  // A rescan gives a VM all volumes with its id.
  const owner = isCsiVolume(volume, user.vmId) ? undefined : volumeOwnerId(volume);
  const id = holder?.vmid ?? (owner === undefined || owner === user.vmId ? holderId(user.vmId, user.slot) : owner);
  const create = `qm create ${id} --name ${diskHolderName(user)} --tags '${holderTags(user, id).join(';')}' --protection 1; `;
  return `on ${user.host}: ${holder ? '' : create}qm disk rescan --vmid ${id}`;
}

/** The id that a new holder gets, if it is free. */
export function holderId(vmId: number, slot = 1): number {
  return (FIRST_ID * slot + vmId) % LAST_ID;
}

/**
 * Whether a disk of the VM is a PersistentVolume, and so never its data disk. Proxmox CSI attaches one at the first free slot,
 * which may be that of the data disk.
 */
export function isCsiVolume(drive: unknown, vmId: number): boolean {
  const volume = fileIn(drive) ?? '';
  const owner = volumeOwnerId(volume);
  return owner !== undefined && owner !== vmId && (owner === CSI_OWNER || !/-disk-\d+(\.\w+)?$/.test(volume));
}

export async function sharedStorages(api: Api): Promise<Set<string>> {
  const all = await readStorageEntries(api);
  return new Set(all.filter(({ shared }) => shared === 1).map(({ storage }) => storage));
}

type HolderOrder = DiskUser & { storage: string; size?: number };

/** The disk of a new holder: an empty one, none yet, or a volume that exists. */
type FirstDisk = 'new' | 'none' | { volume: string };

/** @param id that of the holder which it replaces. */
export async function createHolder(api: Api, order: HolderOrder, disk: FirstDisk, id?: number): Promise<ProxmoxRow> {
  const { host, node, cluster, storage, size } = order;
  const vmid = id ?? (await freeId(api, order));
  const options = new URLSearchParams({
    vmid: String(vmid),
    name: diskHolderName(order),
    tags: holderTags(order, vmid).join(';'),
    description: `Owns the data disk of ${node} in the cluster ${cluster}. Never start, migrate or delete it: the data would be lost. A backup of this VM is empty: back up the VM of the node.`,
    onboot: '0',
    memory: '16',
    ...(disk !== 'none' && { scsi0: disk === 'new' ? `${storage}:${size}` : disk.volume }),
  });
  await api.task(host, 'POST', `/nodes/${host}/qemu?${options.toString()}`);
  return { vmid, node: host, type: 'qemu' };
}

/**
 * An id without a guest and without volumes: Proxmox would delete volumes of a reused id with the holder.
 * @throws Refusal if the holder is missing, but not its disk: a new one would silently replace it.
 */
async function freeId(api: Api, order: HolderOrder): Promise<number> {
  const { vmId, host, storage, node } = order;
  const volumes = await readVolumes(api, host, storage, 'images');
  for (let id = holderId(vmId, order.slot); id < LAST_ID; id++) {
    await assertIdIsAllowed(api, id);
    if (!(await isIdFree(api, id))) continue;
    const left = volumes.find(({ vmid }) => vmid === id);
    if (!left) return id;
    if (id === holderId(vmId, order.slot))
      throw refusal('data-disk-holder-changed', {
        ...aboutVm(id),
        message: `The disk ${left.volid} may have the data of ${node}, but its VM ${id} (${diskHolderName(order)}) no longer exists. No disk was changed.`,
        remedy: { fix: `${restoreHolder(order, left.volid)}\nOr delete the disk, if you do not need its data` },
      });
  }
  throw new Error(`No data disk can be created, because Proxmox has no free VM id above ${FIRST_ID}.`);
}

/** @throws Refusal if the holder has a volume of an application instead. */
export async function heldVolume(api: Api, holder: ProxmoxRow): Promise<string | undefined> {
  const config = await readConfig(api, holder);
  const volume = fileIn(config['unused0'] ?? config['scsi0']);
  if (!/vm-\d+-pvc-/.test(volume ?? '')) return volume;
  throw refusal('data-disk-holder-changed', {
    ...aboutVm(holder.vmid),
    message: `VM ${holder.vmid} has ${volume}, a volume of Proxmox CSI, instead of a data disk. Do not delete this VM: Proxmox would delete all such volumes with it.`,
    remedy: { fix: runOn(holder.node, 'qm', 'set', holder.vmid, '--delete', 'tags'), next: 'retry' },
  });
}

/** The volume in the data disk's slot of a node's VM. */
export async function attachedVolume(api: Api, vm: GuestPlace, disk: Slots): Promise<string | undefined> {
  return fileIn((await readConfig(api, vm))[keyOf(disk)]);
}
