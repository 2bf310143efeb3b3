import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { assertIdIsAllowed, isIdFree } from '../clients/proxmox/ids.js';
import type { ProxmoxWriter } from '../clients/proxmox/writer.js';
import { onError, PreconditionFailed } from '../runtime/errors.js';
import { eachDisk, holderName, keyOf, SERIAL, serialOf, slotAt, type Slots } from '../clients/diskSlots.js';
import {
  type GuestConfig,
  type GuestPlace,
  guestPath,
  readConfig,
  readSnapshotNames,
  readVolumes,
} from '../clients/proxmox/reads.js';
import { isHostDown, ProxmoxError } from '../clients/proxmox/request.js';
import { readStorageEntries, storageOf, volumeExists } from '../clients/proxmox/volumes.js';
import { fileIn, ownerOf } from '../clients/proxmox/drives.js';
import { isMark, type OwnerByTag, markedAs, withMark } from '../clients/proxmox/mark.js';

export { DISK, fileIn, ownerOf } from '../clients/proxmox/drives.js';

/**
 * A data disk belongs to its own VM, the holder, which never runs and is protected. Proxmox deletes a disk only with its
 * owner, so whatever deletes the node's VM, the disk stays. The node's VM attaches it by its path.
 */

/** The node that a data disk is for. */
export interface DiskUser extends Slots {
  cluster: string;
  /** See `ownerHash`. Absent: the holder gets its mark later. */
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
const OF_CLUSTER = /^Owns the data disk of \S+ in the cluster (\S+)\. /;
/** Proxmox CSI gives its volumes this owner by default. No such VM exists. */
const CSI_OWNER = 9999;

export type Api = Pick<ProxmoxWriter, 'call' | 'task' | 'untilUnlocked'>;

/**
 * Finds the node's data disk, or creates it. Safe to repeat after a killed run, and after the state was lost.
 * @param isReplaced this update replaces the VM, whatever its description is.
 * @param recorded the volume that the state has. Empty: the node's VM owned it.
 * @returns the volume, like `local-lvm:vm-1008004-disk-0`; empty if the node's VM owns its data disk and keeps it. If this
 * update replaces such a VM, the volume does not exist yet: the holder gets the disk right before the VM is deleted.
 * @throws Error if the disk is missing: it is never silently replaced by an empty one.
 */
export async function provideDataDisk(
  api: Api,
  order: DataDiskOrder,
  isReplaced = false,
  recorded?: string,
): Promise<string> {
  const rows = await machines(api);
  const known = await findHolder(api, rows, order);
  if (known) await refuseOtherUser(api, rows, order, known);
  if (known) refuseOtherCluster(order, known);
  const own = await ownDisk(api, rows, order);
  if (own === undefined) {
    // The holder was created for a replacement, but someone has deleted the VM with its disk before the handover.
    const isLost = recorded === '' && !rows.some(({ vmid }) => vmid === order.vmId);
    if (known && isLost && (await heldVolume(api, known)) === undefined)
      await api.call('PUT', `${guestPath(known)}/config?scsi0=${encodeURIComponent(`${order.storage}:${order.size}`)}`);
    const holder =
      known ??
      (await holderForRecordedDisk(api, rows, order, recorded ?? '')) ??
      (await createHolder(api, order, 'new'));
    return detachAndProtect(api, holder, order);
  }
  const isOnHost = rows.some(({ vmid, node }) => vmid === order.vmId && node === order.host);
  if (!isOnHost || !(await canMove(api, order, own, isReplaced))) return '';
  const { vmid } = known ?? (await createHolder(api, order, 'none'));
  return volumeAfterMove(own, vmid);
}

/** A disk on shared storage outlives a host that is lost with the holder. */
async function holderForRecordedDisk(
  api: Api,
  rows: ProxmoxRow[],
  order: DataDiskOrder,
  volume: string,
): Promise<ProxmoxRow | undefined> {
  const id = ownerOf(volume);
  if (id === undefined || rows.some(({ vmid }) => vmid === id)) return undefined;
  if (!(await sharedStorages(api)).has(storageOf(volume)) || !(await volumeExists(api, order.host, volume)))
    return undefined;
  const holder = await createHolder(api, order, { volume }, id);
  await refuseOtherUser(api, rows, order, holder);
  return holder;
}

/** The stack file of another cluster may have the same names, or a person attached the disk to another VM. */
async function refuseOtherUser(api: Api, rows: ProxmoxRow[], order: DataDiskOrder, holder: ProxmoxRow): Promise<void> {
  const { cluster, node } = order;
  const volume = await heldVolume(api, holder);
  const other = volume === undefined ? undefined : await otherUser(api, rows, order, volume);
  if (!other) return;
  const { vmid, tags } = other.row;
  const next = tagsIn(tags).includes(cluster)
    ? `give this cluster another cluster.name. Or delete VM ${vmid}, if it is an earlier VM of this node`
    : other.detach;
  throw new Error(`${sharedDiskText(node, volume ?? '', other.row)} No disk was changed.\nNext: ${next}`);
}

/** A holder outlives the secrets of its cluster. Passing it over would give the node an empty disk. */
function refuseOtherCluster(order: DataDiskOrder, { vmid, node: host, tags }: ProxmoxRow): void {
  if (markedAs(tagsIn(tags), order.owner, vmid) !== 'other cluster') return;
  throw new Error(
    `VM ${vmid} (${holderName(order)}) keeps the data disk of ${order.node} for a cluster with this name and other secrets. ` +
      'No disk was changed.\nNext: if that cluster still exists, give this one another cluster.name.\n' +
      `To give the disk to this cluster instead, run on ${host}: qm set ${vmid} --tags '${holderTags(order, vmid).join(';')}'`,
  );
}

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
    ({ vmid, node }) => vmid !== vmId && vmid !== ownerOf(volume) && (shared || node === host),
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

/** The data disk that the node's VM owns. @throws Error if its holder was deleted: a new one would have an empty disk. */
async function ownDisk(api: Api, rows: ProxmoxRow[], order: DataDiskOrder): Promise<string | undefined> {
  const vm = rows.find(({ vmid }) => vmid === order.vmId);
  const volume = vm && (await attachedVolume(api, vm, order));
  const owner = ownerOf(volume);
  if (owner === order.vmId) return volume;
  if (owner === undefined || isCsiVolume(volume, order.vmId) || rows.some(({ vmid }) => vmid === owner))
    return undefined;
  throw new Error(
    `VM ${owner} (${holderName(order)}), which kept the data disk of ${order.node} (${volume}), no longer exists. ` +
      `No disk was changed.\nNext: ${restoreHolder(order, volume)}\nThen run the same command again.`,
  );
}

/** Whether this update replaces the VM, and Proxmox can give its disk to another VM: it has no snapshots. */
async function canMove(api: Api, order: DataDiskOrder, volume: string, isReplaced: boolean): Promise<boolean> {
  const { description } = order;
  if (description === '') return false;
  const config = await readConfig(api, order);
  // A person may have added notes.
  const running = /^Talos v.*/m.exec(config.description ?? '')?.[0].trimEnd();
  if (fileIn(config[keyOf(order)]) !== volume) return false;
  if (!isReplaced && (running === undefined || running === description)) return false;
  return (await readSnapshotNames(api, order)).length === 0;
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
  const storage = storageOf(own);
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

/** Gives a disk to another VM on the same host. Proxmox only renames the volume. */
export function reassign(api: Api, from: GuestPlace, key: string, to: ProxmoxRow, target: string): Promise<void> {
  const path = `${guestPath(from)}/move_disk?disk=${key}&target-vmid=${to.vmid}&target-disk=${target}`;
  return api.task('vmId' in from ? from.host : from.node, 'POST', path);
}

/** Tags identify the holder, because Proxmox lists them even while a host is offline. @param vmId its id, for its mark. */
export function holderTags(
  { cluster, node, slot, owner }: Pick<DataDiskOrder, 'cluster' | 'node' | 'slot' | 'owner'>,
  vmId?: number,
): string[] {
  const tags = ['prox-ops', cluster, `${serialOf(slot)}-of-${node}`];
  return vmId === undefined ? tags : withMark(tags, owner, vmId);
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
  const owner = isCsiVolume(volume, user.vmId) ? undefined : ownerOf(volume);
  const id = holder?.vmid ?? (owner === undefined || owner === user.vmId ? holderId(user.vmId, user.slot) : owner);
  const create = `qm create ${id} --name ${holderName(user)} --tags '${holderTags(user, id).join(';')}' --protection 1; `;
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
  const owner = ownerOf(volume);
  return owner !== undefined && owner !== vmId && (owner === CSI_OWNER || !/-disk-\d+(\.\w+)?$/.test(volume));
}

/** The holder whose disk the node's host can use. Disks on local storage do not follow a node to another host. */
export async function findHolder(api: Api, rows: ProxmoxRow[], order: DiskUser): Promise<ProxmoxRow | undefined> {
  const holders = await candidates(api, rows, order);
  const here = holders.filter(({ node }) => node === order.host);
  // A clone of a holder has its tags, but no disk.
  if (here.length > 1) for (const holder of here) if ((await heldVolume(api, holder)) !== undefined) return holder;
  if (here[0]) return here[0];
  const shared = await sharedStorages(api);
  for (const holder of holders) if (shared.has((await heldVolume(api, holder))?.split(':')[0] ?? '')) return holder;
  return undefined;
}

const LIKELY_OURS: OwnerByTag[] = ['ours', 'none', 'copy', 'other cluster'];

/** The VMs with the tags of the node's holder, the likeliest first. One with our mark is the only one of its host. */
async function candidates(api: Api, rows: ProxmoxRow[], order: DiskUser): Promise<ProxmoxRow[]> {
  const wanted = holderTags(order);
  const found: ProxmoxRow[] = [];
  for (const row of rows.filter(({ tags }) => wanted.every((tag) => tagsIn(tags).includes(tag)))) {
    // Every holder has the tag prox-ops, so that name of a cluster says nothing.
    const isUnclear =
      order.cluster === 'prox-ops' && tagsIn(row.tags).some((tag) => !wanted.includes(tag) && !isMark(tag));
    const { description = '' } = isUnclear ? await readConfig(api, row) : {};
    if ((OF_CLUSTER.exec(description)?.[1] ?? order.cluster) === order.cluster) found.push(row);
  }
  const markOn = ({ tags, vmid }: ProxmoxRow): OwnerByTag => markedAs(tagsIn(tags), order.owner, vmid);
  const hosts = found.filter((row) => markOn(row) === 'ours').map(({ node }) => node);
  return found
    .filter((row) => markOn(row) === 'ours' || !hosts.includes(row.node))
    .sort((one, other) => LIKELY_OURS.indexOf(markOn(one)) - LIKELY_OURS.indexOf(markOn(other)));
}

async function sharedStorages(api: Api): Promise<Set<string>> {
  const all = await readStorageEntries(api);
  return new Set(all.filter(({ shared }) => shared === 1).map(({ storage }) => storage));
}

/** Those whose data disks all exist, so that their next VM gets them. Changes nothing. */
export async function withDataDisk(api: Api, users: DiskUser[]): Promise<string[]> {
  if (users.length === 0) return [];
  const rows = await machines(api);
  const found = users.map(async (user) => {
    for (const disk of eachDisk(user)) {
      const holder = await findHolder(api, rows, disk);
      if (!holder || (await heldVolume(api, holder)) === undefined) return [];
    }
    return [user.node];
  });
  return (await Promise.all(found)).flat();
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
    name: holderName(order),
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
 * @throws PreconditionFailed if the holder is missing, but not its disk: a new one would silently replace it.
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
      throw new PreconditionFailed({
        message: `The disk ${left.volid} may have the data of ${node}, but its VM ${id} (${holderName(order)}) no longer exists. No disk was changed.`,
        remedy: { fix: `${restoreHolder(order, left.volid)}\nOr delete the disk, if you do not need its data` },
      });
  }
  throw new Error(`No data disk can be created, because Proxmox has no free VM id above ${FIRST_ID}.`);
}

/** Detaches the disk from the holder, so that a start by accident cannot write to it, and protects the holder. */
async function detachAndProtect(api: Api, holder: ProxmoxRow, order: DataDiskOrder): Promise<string> {
  const path = guestPath(holder);
  await api.untilUnlocked(path);
  const config = await readConfig(api, holder);
  if (config['scsi0'] !== undefined) await api.call('PUT', `${path}/config?delete=scsi0`);
  if (config['protection'] !== 1) await api.call('PUT', `${path}/config?protection=1`);
  const volume = await heldVolume(api, holder);
  if (volume !== undefined) return volume;
  throw new Error(
    `The data disk of ${order.node} is missing: VM ${holder.vmid} (${holderName(order)}) on ${holder.node} should keep it, but ` +
      `has no disk. No disk was changed.\nNext: ${restoreHolder(order, undefined, holder)}\n` +
      'That finds the disk if it still exists. If it does not, delete that VM to start with an empty disk.',
  );
}

/** @throws PreconditionFailed if the holder has a volume of an application instead. */
export async function heldVolume(api: Api, holder: ProxmoxRow): Promise<string | undefined> {
  const config = await readConfig(api, holder);
  const volume = fileIn(config['unused0'] ?? config['scsi0']);
  if (!/vm-\d+-pvc-/.test(volume ?? '')) return volume;
  throw new PreconditionFailed({
    message: `VM ${holder.vmid} has ${volume}, a volume of Proxmox CSI, instead of a data disk. Do not delete this VM: Proxmox would delete all such volumes with it.`,
    remedy: { fix: `on ${holder.node}: qm set ${holder.vmid} --delete tags`, next: 'retry' },
  });
}

/** The volume in the data disk's slot of a node's VM. */
export async function attachedVolume(api: Api, vm: GuestPlace, disk: Slots): Promise<string | undefined> {
  return fileIn((await readConfig(api, vm))[keyOf(disk)]);
}
