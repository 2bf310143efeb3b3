import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { runOn } from '../runtime/findings/ways.js';
import { refuseSharedDisk, refuseSnapshots } from './handOver.js';
import {
  type Api,
  createHolder,
  type DataDiskOrder,
  fileIn,
  heldVolume,
  holderId,
  isAlike,
  volumeOwnerId,
  reassign,
  refuseProtectedSource,
  volumeAfterMove,
} from './holder.js';
import { releaseHeldDisk, removeEmptyHolder } from './earlierDisk.js';
import { growDataDisk } from './grow.js';
import { keyOf } from '../clients/diskSlots.js';
import { guestPath, readConfig, readGuestStatus, readVolumes } from '../clients/proxmox/reads.js';
import { ownerByTag } from '../clients/proxmox/ownershipTag.js';
import { NO_VM, requireCustody } from './custody.js';

const refusal = refusalsAbout('storage');

/*
 * Proxmox restores a backup of a node as a VM that owns a copy of the data disk. That copy takes the place and the name of
 * the holder's disk, so the state and the node's VM stay right. Volumes are only renamed: the earlier disk goes to the
 * restored VM.
 *
 * For example, VM 8004 is restored as VM 900, with the disk vm-900-disk-1. The holder 1008004 first gives its vm-1008004-disk-0
 * to VM 900, as an unused disk. Then it gets vm-900-disk-1, which Proxmox renames to vm-1008004-disk-0.
 */

export interface RestoredDisk extends DataDiskOrder {
  /** The VM that Proxmox has restored. It may be the node's own. */
  from: number;
  /** Name of the node's VM, which a restore keeps. */
  vmName: string;
  /** The volume that the state has, if any. */
  recorded: string | undefined;
  /** No holder has it yet. Then only a node whose VM is gone can get a restored disk. */
  isOwnedByVm?: boolean;
  /** The volume with the serial number and the options of this disk. */
  drive: (volume: string) => string;
  /** Its place in the state, if the stack file has another host. That counts while the node's VM is still there. */
  before?: { host: string; recorded: string };
}

/** The VMs and the volume that take part in a restore. */
interface Exchange {
  disk: RestoredDisk;
  /** The VM that Proxmox has restored. */
  source: ProxmoxRow;
  holder: ProxmoxRow | undefined;
  /** The node's VM. */
  vm: ProxmoxRow | undefined;
  /** The volume with the data of the backup. Undefined: an earlier run has given it to the holder. */
  restored: string | undefined;
  /** The holder's tag for this restore. Without it, a backup that lacks the disk would look like a finished run. */
  tag: string;
}

const TAG_PREFIX = 'restored-';

/** Whether a holder with these tags has got its disk from a backup. */
export function isRestored(tags: string | undefined): boolean {
  return tagsIn(tags).some((tag) => tag.startsWith(TAG_PREFIX));
}

/** Changes nothing. @throws Refusal. */
export async function checkRestoredDisk(api: Api, given: RestoredDisk): Promise<Exchange> {
  const rows = await machines(api);
  const isOnFormerHost = rows.some((row) => row.vmid === given.vmId && row.node === given.before?.host);
  const disk = isOnFormerHost ? { ...given, ...given.before } : given;
  const { holder, held } = await requireCustody(api, disk, { rows, config: NO_VM });
  const { source, vm } = await findStoppedVms(api, rows, disk, holder?.node ?? disk.host);
  const config = await readConfig(api, source);
  // Each restore gets a new generation id.
  const tag = `${TAG_PREFIX}${disk.from}-${(config.vmgenid ?? '0').slice(0, 8)}`;
  const exchange = { disk, source, holder, vm, tag };
  const restored = fileIn(config[keyOf(disk)]);
  if (restored === undefined || volumeOwnerId(restored) !== disk.from) {
    const isDone = held !== undefined && tagsIn(holder?.tags).includes(tag);
    if (isDone) return { ...exchange, restored: undefined };
    throw refusal('data-disk-missing', {
      ...aboutVm(disk.from),
      message: `VM ${disk.from} has no restored disk as ${keyOf(disk)}${restored === undefined ? '' : `, but ${restored}`}.`,
      remedy: 'use a backup that includes the data disk: one made while that disk had the option Backup',
    });
  }
  // A node whose disk neither the state nor a holder has takes the name that the restored disk gets.
  const target = disk.recorded ?? held ?? volumeAfterMove(restored, holder?.vmid ?? holderId(disk.vmId, disk.slot));
  // A volume keeps its storage and its format when it is renamed.
  if (!isAlike(restored, target))
    throw refusal('data-disk-not-transferable', {
      ...aboutVm(disk.from),
      message: `${restored} cannot become ${target}, the data disk of ${disk.node}.`,
      remedy: `move ${keyOf(disk)} of VM ${disk.from} to the same storage and format (Disk Action, Move Storage)`,
    });
  refuseProtectedSource({ vmId: source.vmid, host: source.node }, config);
  await refuseSharedDisk(api, rows, disk, target);
  if (vm) await refuseSnapshots(api, { ...disk, host: vm.node }, target);
  return { ...exchange, restored };
}

/** @param host that of the holder, because Proxmox exchanges disks only within one host. @throws Refusal. */
async function findStoppedVms(
  api: Api,
  rows: ProxmoxRow[],
  disk: RestoredDisk,
  host: string,
): Promise<Pick<Exchange, 'source' | 'vm'>> {
  const { from, node, vmId } = disk;
  const [source, vm] = [from, vmId].map((id) => rows.find(({ vmid }) => vmid === id));
  const restoreAgain = `restore the backup of VM ${vmId} in Proxmox, on ${host}`;
  if (vm && disk.isOwnedByVm)
    throw refusal('data-disk-unprotected', {
      ...aboutVm(vmId),
      message: `The data disk of ${node} cannot be exchanged, because its VM still owns it.`,
      remedy: `restore the backup over VM ${vmId} in Proxmox instead`,
    });
  if (source?.node !== host)
    throw refusal('data-disk-not-transferable', {
      ...aboutVm(from),
      message: source ? `VM ${from} is on ${source.node}, not on ${host}.` : `VM ${from} does not exist.`,
      remedy: restoreAgain,
    });
  for (const row of vm ? [source, vm] : [source]) await requireStoppedVmOfNode(api, row, disk, restoreAgain);
  return { source, vm };
}

async function requireStoppedVmOfNode(api: Api, row: ProxmoxRow, disk: RestoredDisk, remedy: string): Promise<void> {
  const { vmName, cluster } = disk;
  const { name, tags, lock } = await readConfig(api, row);
  if (lock !== undefined)
    throw refusal('vm-locked', {
      ...aboutVm(row.vmid),
      message: `VM ${row.vmid} is locked (${lock}).`,
      remedy: 'wait until its task ends',
    });
  const hasOtherClusterName = tagsIn(tags).includes('prox-ops') && !tagsIn(tags).includes(cluster);
  // The backup of a cluster whose secrets are lost is still the data of its node. The node's own VM must be ours.
  const hasOtherOwner = row.vmid !== disk.from && ownerByTag(tagsIn(tags), disk.owner, row.vmid) === 'other cluster';
  if (name !== vmName || hasOtherClusterName || hasOtherOwner)
    throw refusal('vm-id-reused', {
      ...aboutVm(row.vmid),
      message: `VM ${row.vmid} is not ${vmName} of ${cluster}, but ${name} (tags: ${tags ?? 'none'}).`,
      remedy,
    });
  const status = await readGuestStatus(api, row);
  if (status !== 'stopped')
    throw refusal('machine-still-runs', {
      ...aboutVm(row.vmid),
      message: `VM ${row.vmid} must be off, but it is ${status}.`,
      remedy: runOn(row.node, 'qm', 'shutdown', row.vmid),
    });
}

/** Gives the disk to the node. Deletes no data, and is safe to repeat. @returns the volume. @throws Refusal. */
export async function giveDiskBack(api: Api, given: RestoredDisk): Promise<string> {
  const { disk, source, vm, restored, tag, ...found } = await checkRestoredDisk(api, given);
  const holder = found.holder ?? (await createHolder(api, disk, 'none'));
  const set = (row: ProxmoxRow, options: Record<string, string>) =>
    api.call('PUT', `${guestPath(row)}/config?${new URLSearchParams(options).toString()}`);
  if (restored !== undefined) {
    // It has the node's address, and would start with its host.
    if (source !== vm) await set(source, { onboot: '0' });
    await growDataDisk(api, { ...disk, vmId: source.vmid, host: source.node });
    await emptyHolder(api, disk, { holder, source, restored });
    const tags = tagsIn((await readConfig(api, holder)).tags).filter((one) => !/^restored-\d+-/.test(one));
    await set(holder, { tags: [...tags, tag].join(';'), protection: '1' });
    await reassign(api, source, keyOf(disk), holder, 'unused0');
  }
  const volume = await heldVolume(api, holder);
  // Proxmox chooses its number, which the next run records in the state.
  if (volume === undefined || !isAlike(volume, disk.recorded ?? volume))
    throw refusal('data-disk-missing', {
      ...aboutVm(holder.vmid),
      message: `VM ${holder.vmid} should now have ${disk.recorded ?? 'a disk'} as unused0, but has ${volume ?? 'none'}.`,
      remedy: `do not start VM ${disk.vmId}. Look for other volumes of VM ${holder.vmid} on ${holder.node}`,
    });
  if (vm && fileIn((await readConfig(api, vm))[keyOf(disk)]) !== volume)
    await set(vm, { [keyOf(disk)]: disk.drive(volume) });
  return volume;
}

/** Moves the holder's disk to the restored VM. If the disk no longer exists, a new holder gets the same id. */
async function emptyHolder(
  api: Api,
  disk: RestoredDisk,
  { holder, source, restored }: { holder: ProxmoxRow; source: ProxmoxRow; restored: string },
): Promise<void> {
  const held = await heldVolume(api, holder);
  if (held === undefined) return;
  const storage = held.split(':')[0] ?? '';
  const volumes = (await readVolumes(api, holder.node, storage, 'images')).map(({ volid }) => volid);
  // Removing the holder would delete a disk that exists. A list without the restored disk proves nothing.
  if (volumes.includes(restored) && !volumes.includes(held)) {
    await removeEmptyHolder(api, disk, holder);
    await createHolder(api, { ...disk, host: holder.node }, 'none', holder.vmid);
    return;
  }
  await releaseHeldDisk(api, holder, source);
}
