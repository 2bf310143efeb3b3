import { diskHolderName, keyOf } from '../clients/diskSlots.js';
import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { ownerByTag } from '../clients/proxmox/ownershipTag.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { guestPath, readConfig, readSnapshotNames } from '../clients/proxmox/reads.js';
import { storageOfVolume, volumeExists } from '../clients/proxmox/volumes.js';
import { isShared, type KnownCustody, NO_VM, requireCustody } from './custody.js';
import {
  type Api,
  createHolder,
  type DataDiskOrder,
  fileIn,
  heldVolume,
  holderTags,
  otherUser,
  protectHolder,
  volumeOwnerId,
  restoreHolder,
  sharedDiskText,
  sharedStorages,
  volumeAfterMove,
} from './holder.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode, aboutVm } from '../runtime/findings/subject.js';

/** The disk that a node should have. */
type WantedDisk = Omit<DataDiskOrder, 'description'>;

/** What this update does to the node's VM. */
export type VmChange =
  | { is: 'kept' }
  | { is: 'replaced' }
  /** It is replaced if it has another description now, or is on another host. */
  | { is: 'replacedIfDifferent'; description: string };

/** Who owns a data disk. */
export type DiskOwner =
  /** The node's VM, which would delete it. */
  | { is: 'vm' }
  /** `volume` is like `local-lvm:vm-1008004-disk-0`. */
  | { is: 'holder'; volume: string };

/** The owner that the state has. `unrecorded`: the disk is new, or the state was lost. */
export type RecordedOwner = DiskOwner | { is: 'unrecorded' };

/**
 * Finds the node's data disk, or creates it. Safe to repeat after a killed run, and after the state was lost.
 * @returns its owner after this update. A VM that owns its disk gives it to the holder only right before it is deleted, so
 * that volume does not exist yet.
 * @throws Error if the disk is missing: it is never silently replaced by an empty one.
 */
export async function provideDataDisk(
  api: Api,
  order: WantedDisk,
  change: VmChange,
  recorded: RecordedOwner,
): Promise<DiskOwner> {
  const rows = await machines(api);
  const vm = rows.find(({ vmid }) => vmid === order.vmId);
  const custody = await requireCustody(api, order, { rows, config: vm ? await readConfig(api, vm) : NO_VM });
  if (custody.holder) {
    await refuseOtherUser(api, rows, order, custody.holder);
    refuseOtherCluster(order, custody.holder);
  }
  if (vm && custody.is === 'ownedByVm') return prepareHandover(api, order, { rows, vm, custody }, change, recorded);
  if (custody.is === 'stranded') refuseDeletedHolder(rows, order, custody.attached);
  // The holder was created for a replacement, but someone has deleted the VM with its disk before the handover.
  if (custody.is === 'lost' && recorded.is === 'vm' && !vm) {
    const emptyDisk = encodeURIComponent(`${order.storage}:${order.size}`);
    await api.call('PUT', `${guestPath(custody.holder)}/config?scsi0=${emptyDisk}`);
  }
  const holder =
    custody.holder ??
    (await holderForRecordedDisk(api, rows, order, recorded)) ??
    (await createHolder(api, order, 'new'));
  return detachAndProtect(api, holder, order);
}

/** What Proxmox shows about a VM that owns its data disk. */
interface OwningVm {
  rows: ProxmoxRow[];
  vm: ProxmoxRow;
  custody: Extract<KnownCustody, { is: 'ownedByVm' }>;
}

/** Creates the holder that gets the disk of a VM that is replaced. Any other VM keeps its disk. */
async function prepareHandover(
  api: Api,
  order: WantedDisk,
  { rows, vm, custody }: OwningVm,
  change: VmChange,
  recorded: RecordedOwner,
): Promise<DiskOwner> {
  const onPresentHost = { ...order, host: vm.node };
  const changesHost = vm.node !== order.host;
  const followsNode = !changesHost || (await isShared(api, custody, order.host));
  // After Move Storage, the disk of a holder is an outdated copy, which the next VM must not take for its data.
  if (!followsNode && recorded.is !== 'vm') return { is: 'vm' };
  const effective: VmChange = changesHost && change.is !== 'kept' ? { is: 'replaced' } : change;
  if (!(await canHandOver(api, onPresentHost, custody.attached, effective))) return { is: 'vm' };
  // Proxmox gives a disk only to a VM on the same host.
  const { holder } = await requireCustody(api, onPresentHost, { rows });
  const receiver =
    holder && (followsNode || holder.node === vm.node) ? holder : await createHolder(api, onPresentHost, 'none');
  if (followsNode) return { is: 'holder', volume: volumeAfterMove(custody.attached, receiver.vmid) };
  // The old disk stays behind with that receiver, and the next host has its own.
  const next = custody.holder?.node === order.host ? custody.holder : await createHolder(api, order, 'new');
  return detachAndProtect(api, next, order);
}

/** A disk on shared storage outlives a host that is lost with the holder. */
async function holderForRecordedDisk(
  api: Api,
  rows: ProxmoxRow[],
  order: WantedDisk,
  recorded: RecordedOwner,
): Promise<ProxmoxRow | undefined> {
  if (recorded.is !== 'holder') return undefined;
  const { volume } = recorded;
  const id = volumeOwnerId(volume);
  if (id === undefined || rows.some(({ vmid }) => vmid === id)) return undefined;
  if (!(await sharedStorages(api)).has(storageOfVolume(volume)) || !(await volumeExists(api, order.host, volume)))
    return undefined;
  const holder = await createHolder(api, order, { volume }, id);
  await refuseOtherUser(api, rows, order, holder);
  return holder;
}

/** The stack file of another cluster may have the same names, or a person attached the disk to another VM. */
async function refuseOtherUser(api: Api, rows: ProxmoxRow[], order: WantedDisk, holder: ProxmoxRow): Promise<void> {
  const { cluster, node } = order;
  const volume = await heldVolume(api, holder);
  const other = volume === undefined ? undefined : await otherUser(api, rows, order, volume);
  if (!other) return;
  const { vmid, tags } = other.row;
  const next = tagsIn(tags).includes(cluster)
    ? `give this cluster another cluster.name. Or delete VM ${vmid}, if it is an earlier VM of this node`
    : other.detach;
  throw refusalsAbout('storage')('data-disk-not-transferable', {
    ...aboutNode(node),
    message: `${sharedDiskText(node, volume ?? '', other.row)} No disk was changed.`,
    remedy: next,
  }).spelledOut();
}

/** A holder outlives the secrets of its cluster. Passing it over would give the node an empty disk. */
function refuseOtherCluster(order: WantedDisk, { vmid, node: host, tags }: ProxmoxRow): void {
  if (ownerByTag(tagsIn(tags), order.owner, vmid) !== 'other cluster') return;
  throw refusalsAbout('storage')('data-disk-holder-changed', {
    ...aboutVm(vmid),
    message: `VM ${vmid} (${diskHolderName(order)}) keeps the data disk of ${order.node} for a cluster with this name and other secrets. No disk was changed.`,
    remedy: `if that cluster still exists, give this one another cluster.name.\nTo give the disk to this cluster instead, run on ${host}: qm set ${vmid} --tags '${holderTags(order, vmid).join(';')}'`,
  }).spelledOut();
}

/** A new holder would have an empty disk. */
function refuseDeletedHolder(rows: ProxmoxRow[], order: WantedDisk, volume: string): void {
  const owner = volumeOwnerId(volume);
  if (owner === undefined || rows.some(({ vmid }) => vmid === owner)) return;
  throw refusalsAbout('storage')('data-disk-holder-changed', {
    ...aboutNode(order.node),
    message: `VM ${owner} (${diskHolderName(order)}), which kept the data disk of ${order.node} (${volume}), no longer exists. No disk was changed.`,
    remedy: `${restoreHolder(order, volume)}\nThen run the same command again.`,
  }).spelledOut();
}

/** Whether this update replaces the VM, and Proxmox can give its disk to another VM: it has no snapshots. */
async function canHandOver(api: Api, order: WantedDisk, volume: string, change: VmChange): Promise<boolean> {
  if (change.is === 'kept') return false;
  const config = await readConfig(api, order);
  if (fileIn(config[keyOf(order)]) !== volume) return false;
  if (change.is === 'replacedIfDifferent') {
    // A person may have added notes.
    const running = /^Talos v.*/m.exec(config.description ?? '')?.[0].trimEnd();
    if (running === undefined || running === change.description) return false;
  }
  return (await readSnapshotNames(api, order)).length === 0;
}

/** Detaches the disk from the holder, so that a start by accident cannot write to it, and protects the holder. */
async function detachAndProtect(api: Api, holder: ProxmoxRow, order: WantedDisk): Promise<DiskOwner> {
  const path = guestPath(holder);
  await api.untilUnlocked(path);
  const config = await readConfig(api, holder);
  if (config['scsi0'] !== undefined) await api.call('PUT', `${path}/config?delete=scsi0`);
  if (config['protection'] !== 1) await protectHolder(api, holder);
  const volume = await heldVolume(api, holder);
  if (volume !== undefined) return { is: 'holder', volume };
  throw refusalsAbout('storage')('data-disk-missing', {
    ...aboutNode(order.node),
    message: `The data disk of ${order.node} is missing: VM ${holder.vmid} (${diskHolderName(order)}) on ${holder.node} should keep it, but has no disk. No disk was changed.`,
    remedy: `${restoreHolder(order, undefined, holder)}\nThat finds the disk if it still exists. If it does not, delete that VM to start with an empty disk.`,
  }).spelledOut();
}
