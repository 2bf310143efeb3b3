import { eachDisk, keyOf } from '../clients/diskSlots.js';
import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { isOwnershipTag, ownerByTag, type OwnerByTag } from '../clients/proxmox/ownershipTag.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { type GuestConfig, readConfig } from '../clients/proxmox/reads.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { storageOfVolume } from '../clients/proxmox/volumes.js';
import type { CustodyKind, DiskChange, DiskRecord } from '../runtime/contract/diskTerms.js';
import { onError } from '../runtime/errors.js';
import { Refusal } from '../runtime/findings/refusal.js';
import {
  type Api,
  type DiskUser,
  fileIn,
  heldVolume,
  holderTags,
  isCsiVolume,
  volumeOwnerId,
  sharedStorages,
} from './holder.js';

/**
 * Who has a data disk in Proxmox; `CustodyKind` explains each case. `attached` is the volume in the disk's slot of the node's
 * VM, and `held` the volume of the holder.
 */
export type KnownCustody =
  | { is: 'none'; attached?: undefined; holder?: undefined; held?: undefined }
  | { is: 'ownedByVm'; attached: string; holder: ProxmoxRow | undefined; held?: undefined }
  | { is: 'held'; attached: string; holder: ProxmoxRow; held: string }
  | { is: 'detached'; attached?: undefined; holder: ProxmoxRow; held: string }
  | { is: 'stranded'; attached: string; holder: ProxmoxRow | undefined; held: string | undefined }
  | { is: 'lost'; attached?: undefined; holder: ProxmoxRow; held?: undefined };

type Custody =
  KnownCustody | { is: 'unknown'; error: ProxmoxError | Refusal; holder: ProxmoxRow | undefined; held?: undefined };

/** What the caller has just read. The rest is read from Proxmox. */
interface AlreadyRead {
  rows?: ProxmoxRow[];
  /** The configuration of the node's VM. */
  config?: GuestConfig;
}

/** The configuration to pass for a node whose VM is gone, or if only the holder matters. */
export const NO_VM: GuestConfig = {};

/** Asks Proxmox who has one data disk of a node. Changes nothing. */
export async function readCustody(api: Api, disk: DiskUser, read: AlreadyRead = {}): Promise<Custody> {
  let holder: ProxmoxRow | undefined;
  try {
    const drive = (read.config ?? (await readConfig(api, disk)))[keyOf(disk)];
    const attached = isCsiVolume(drive, disk.vmId) ? undefined : fileIn(drive);
    holder = await findHolder(api, read.rows ?? (await machines(api)), disk);
    if (attached !== undefined && volumeOwnerId(attached) === disk.vmId) return { is: 'ownedByVm', attached, holder };
    const held = holder && (await heldVolume(api, holder));
    if (attached !== undefined)
      return holder && held === attached
        ? { is: 'held', attached, holder, held }
        : { is: 'stranded', attached, holder, held };
    if (!holder) return { is: 'none' };
    return held === undefined ? { is: 'lost', holder } : { is: 'detached', holder, held };
  } catch (error) {
    if (error instanceof ProxmoxError || error instanceof Refusal) return { is: 'unknown', error, holder };
    throw error;
  }
}

/** The same for a caller that must stop without an answer. @throws ProxmoxError or Refusal instead of `unknown`. */
export async function requireCustody(api: Api, disk: DiskUser, read?: AlreadyRead): Promise<KnownCustody> {
  const custody = await readCustody(api, disk, read);
  if (custody.is === 'unknown') throw custody.error;
  return custody;
}

/** The custody that the state has for a node. It may be old, so a step asks Proxmox before it deletes a VM. */
export function recordedCustody({ keepsDataDisk, metal, custody = 'none' }: DiskRecord): CustodyKind {
  if (!keepsDataDisk) return custody;
  return metal ? 'physical' : 'held';
}

/** Whether the state says that the node's data disk is not deleted with a VM. */
export function isRecordedAsSafe(node: DiskRecord): boolean {
  return ['held', 'physical'].includes(recordedCustody(node));
}

/** The kind of move to another host. Without an answer, no disk counts as shared. @param disks with the next host. */
export async function readMove(api: Api, disks: DiskUser): Promise<DiskChange> {
  const config = await machines(api)
    .then((rows) => rows.find(({ vmid }) => vmid === disks.vmId))
    .then((vm) => (vm ? readConfig(api, vm) : NO_VM))
    .catch(onError([ProxmoxError], () => NO_VM));
  for (const disk of eachDisk(disks))
    if (!(await isShared(api, await readCustody(api, disk, { config }), disk.host))) return 'move';
  return 'move on shared storage';
}

/** Whether a VM on the next host gets this disk. @param custody as seen from that host. */
export async function isShared(api: Api, custody: Custody, nextHost: string): Promise<boolean> {
  // A holder on the next host is left from an earlier stay, and has another disk.
  if (custody.holder?.node === nextHost) return false;
  if (custody.is !== 'ownedByVm') return custody.is === 'held' || custody.is === 'detached';
  return (await sharedStorages(api)).has(storageOfVolume(custody.attached));
}

/** The nodes whose data disks all exist, so that their next VM gets them. Changes nothing. */
export async function withDataDisk(api: Api, users: DiskUser[]): Promise<string[]> {
  if (users.length === 0) return [];
  const rows = await machines(api);
  const found = users.map(async (user) => {
    for (const disk of eachDisk(user))
      if ((await requireCustody(api, disk, { rows, config: NO_VM })).is !== 'detached') return [];
    return [user.node];
  });
  return (await Promise.all(found)).flat();
}

/** The holder whose disk the node's host can use. Disks on local storage do not follow a node to another host. */
async function findHolder(api: Api, rows: ProxmoxRow[], order: DiskUser): Promise<ProxmoxRow | undefined> {
  const holders = await candidates(api, rows, order);
  const here = holders.filter(({ node }) => node === order.host);
  // A clone of a holder has its tags, but no disk.
  if (here.length > 1) for (const holder of here) if ((await heldVolume(api, holder)) !== undefined) return holder;
  if (here[0]) return here[0];
  const shared = await sharedStorages(api);
  for (const holder of holders) if (shared.has((await heldVolume(api, holder))?.split(':')[0] ?? '')) return holder;
  return undefined;
}

const OF_CLUSTER = /^Owns the data disk of \S+ in the cluster (\S+)\. /;
const LIKELY_OURS: OwnerByTag[] = ['ours', 'none', 'copy', 'other cluster'];

/** The VMs with the tags of the node's holder, the likeliest first. One with our ownership tag is the only one of its host. */
async function candidates(api: Api, rows: ProxmoxRow[], order: DiskUser): Promise<ProxmoxRow[]> {
  const wanted = holderTags(order);
  const found: ProxmoxRow[] = [];
  for (const row of rows.filter(({ tags }) => wanted.every((tag) => tagsIn(tags).includes(tag)))) {
    // Every holder has the tag prox-ops, so that name of a cluster says nothing.
    const isUnclear =
      order.cluster === 'prox-ops' && tagsIn(row.tags).some((tag) => !wanted.includes(tag) && !isOwnershipTag(tag));
    const { description = '' } = isUnclear ? await readConfig(api, row) : {};
    if ((OF_CLUSTER.exec(description)?.[1] ?? order.cluster) === order.cluster) found.push(row);
  }
  const ownerByRow = ({ tags, vmid }: ProxmoxRow): OwnerByTag => ownerByTag(tagsIn(tags), order.owner, vmid);
  const hosts = found.filter((row) => ownerByRow(row) === 'ours').map(({ node }) => node);
  return found
    .filter((row) => ownerByRow(row) === 'ours' || !hosts.includes(row.node))
    .sort((one, other) => LIKELY_OURS.indexOf(ownerByRow(one)) - LIKELY_OURS.indexOf(ownerByRow(other)));
}
