import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { messageOf } from '../runtime/errors.js';
import { refusalsAbout, Refusal } from '../runtime/findings/refusal.js';
import { aboutNode, aboutVm } from '../runtime/findings/subject.js';
import {
  ATTACHED,
  attachedVolume,
  createHolder,
  DISK,
  diskOfHolder,
  fileIn,
  heldVolume,
  holderTags,
  isCsiVolume,
  otherUser,
  volumeOwnerId,
  reassign,
  refuseProtectedSource,
  restoreHolder,
  sharedDiskText,
  volumeInHolder,
  type Api,
  type DiskUser,
} from './holder.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { DEFAULT_AIO, eachDisk, diskHolderName, keyOf, serialOf, usualOptions } from '../clients/diskSlots.js';
import {
  type GuestConfig,
  guestPath,
  readConfig,
  readPending,
  readSnapshotNames,
  readGuestStatus,
} from '../clients/proxmox/reads.js';
import { storageOfVolume, volumeExists } from '../clients/proxmox/volumes.js';
import { formerDrive, notesWithOptions } from './driveOptions.js';
import { earlierDisk, protectHolderAgain, vacateHolder } from './earlierDisk.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { onHost } from '../runtime/findings/ways.js';
import { counted, named } from '../runtime/words.js';
import { type KnownCustody, NO_VM, requireCustody } from './custody.js';
import { diskFate } from './fate.js';
import type { Report } from '../runtime/contract/progress.js';

const refusal = refusalsAbout('storage');

/** Seconds for the guest to write its caches to the disks. Then its power is cut, as for every deleted VM. */
const SHUTDOWN = 120;

/** Slots of SCSI disks end here. */
const LAST_SLOT = 30;

/** How the data disk of a node will outlive its VM. */
interface HandOver {
  /** Undefined only while the VM owns the disk. */
  holder: ProxmoxRow | undefined;
  /** The volume, as it is named after its VM was deleted. */
  volume: string;
  /** The VM owns it: its holder must get it first. */
  isOwn: boolean;
}

/** What Proxmox shows about the node's VM and its data disk. */
interface Present {
  /** Configuration of the node's VM. */
  config: GuestConfig;
  rows: ProxmoxRow[];
  custody: KnownCustody;
}

/**
 * Whether the VM has a data disk, or had one that `handOver` has moved. If not, its data is on other disks, although its next
 * VM may get a data disk.
 */
export async function usesDataDisk(api: Api, user: DiskUser): Promise<boolean> {
  const config = await readConfig(api, user);
  const drives = eachDisk(user).map((disk) => config[keyOf(disk)]);
  if (drives.some((drive) => drive !== undefined && !isCsiVolume(drive, user.vmId))) return true;
  if (!drives.includes(undefined)) return false;
  if ((await readGuestStatus(api, user)) === 'stopped') return true;
  // After a power cut, its host starts the VM without the disk that it has just given away.
  const rows = await machines(api);
  for (const disk of eachDisk(user)) {
    const { is, holder, held } = await requireCustody(api, disk, { rows, config });
    if (is === 'detached' && (await formerDrive(api, disk, holder, held)) !== undefined) return true;
  }
  return false;
}

/** Call for a VM without a data disk whose next VM gets the disk of the holder. @throws Refusal. */
export async function refuseUsedDisk(api: Api, user: DiskUser): Promise<void> {
  const rows = await machines(api);
  const { held } = await requireCustody(api, user, { rows, config: NO_VM });
  if (held !== undefined) await refuseSharedDisk(api, rows, user, held);
}

/**
 * Changes nothing. @throws Refusal if the disk would be deleted with the VM, if the next VM would not get it, if
 * a snapshot of the VM includes it, or if the VM has other disks with data.
 */
export async function checkHandOver(api: Api, user: DiskUser): Promise<HandOver> {
  return check(api, user, await readPresent(api, user));
}

async function readPresent(api: Api, user: DiskUser): Promise<Present> {
  const config = await readConfig(api, user);
  const rows = await machines(api);
  return { config, rows, custody: await requireCustody(api, user, { rows, config }) };
}

async function check(api: Api, user: DiskUser, present: Present): Promise<HandOver> {
  const { config, rows, custody } = present;
  const { attached } = custody;
  if (diskFate(custody.is, 'replace') !== 'follows') throw await whyDiskCannotFollow(api, user, present);
  const way = (await ownedByVm(api, user, custody)) ?? (await ownedByHolder(api, user, custody));
  await refuseSharedDisk(api, rows, user, attached ?? way.volume);
  await refuseSnapshots(api, user, attached ?? way.volume);
  refuseOtherDisks(config, user);
  await refusePendingDetach(api, user);
  refuseDroppedDisks(present, user);
  return way;
}

/** The VM was adopted, its disk was moved to another storage, or it was restored from a backup. */
async function ownedByVm(
  api: Api,
  user: DiskUser,
  { is, attached, holder }: KnownCustody,
): Promise<HandOver | undefined> {
  if (is !== 'ownedByVm') return undefined;
  if (holder) await earlierDisk(api, user, holder);
  return { holder, volume: await volumeInHolder(api, user, attached, holder), isOwn: true };
}

async function ownedByHolder(api: Api, user: DiskUser, { holder, held }: KnownCustody): Promise<HandOver> {
  if (held !== undefined && (await volumeExists(api, user.host, held))) return { holder, volume: held, isOwn: false };
  throw refusal('data-disk-missing', {
    ...aboutNode(user.node),
    message: `${user.node} cannot get a new VM, because its data disk ${held} does not exist.`,
    remedy: { fix: `to see how to get it back: ${proxOps('status')}` },
  });
}

async function whyDiskCannotFollow(api: Api, user: DiskUser, { rows, custody }: Present): Promise<Refusal> {
  const { attached, holder, held } = custody;
  if (holder) {
    const next = held === undefined ? restoreHolder(user, attached, holder) : undefined;
    return wouldBeLost(user, attached, notHeld(holder, held), next);
  }
  const owner = rows.find(({ vmid }) => vmid === volumeOwnerId(attached));
  if (owner && attached !== undefined) return withoutHolder(api, user, attached, owner);
  const why = `the VM ${diskHolderName(user)} that keeps it does not exist`;
  return wouldBeLost(user, attached, why, restoreHolder(user, attached));
}

/** A person may have attached the disk to another VM, for example to copy files from it. */
export async function refuseSharedDisk(api: Api, rows: ProxmoxRow[], user: DiskUser, volume: string): Promise<void> {
  const other = await otherUser(api, rows, user, volume);
  if (!other) return;
  throw refusal('data-disk-not-transferable', {
    ...aboutNode(user.node),
    message: sharedDiskText(user.node, volume, other.row),
    remedy: { fix: other.detach },
  });
}

/**
 * What would stop the replacement of a VM that runs now. Changes nothing. The replacement creates the holder of a new disk,
 * and of one that the VM still owns.
 */
export async function handOverProblem(api: Api, user: DiskUser): Promise<Refusal | undefined> {
  try {
    for (const disk of eachDisk(user)) {
      const present = await readPresent(api, disk);
      if (present.custody.is !== 'none') await check(api, disk, present);
    }
    return undefined;
  } catch (error) {
    if (error instanceof Refusal) return error;
    throw error;
  }
}

/**
 * Call right before the VM of a node is deleted that keeps its data disk. Shuts the VM down, because data that is only in
 * its memory would be lost, and gives the disk to its holder if the VM still owns it. Safe to repeat.
 * @returns the volumes. @throws Refusal, see `checkHandOver`.
 */
export async function handOver(api: Api, user: DiskUser, report: Report = () => undefined): Promise<string> {
  const checked: [DiskUser, HandOver][] = [];
  for (const disk of eachDisk(user)) checked.push([disk, await checkHandOver(api, disk)]);
  await shutDown(api, user);
  for (const [disk, way] of checked.filter(([, { isOwn }]) => isOwn)) {
    const moved = await moveToHolder(api, disk, way, report);
    if (moved !== way.volume)
      throw wouldBeLost(disk, way.volume, `Proxmox has named it ${moved}`, 'let the next run record that name');
  }
  return checked.map(([, { volume }]) => volume).join(', ');
}

/**
 * How the holder would get a disk that the VM owns, whether or not the VM is replaced. Changes nothing.
 * @returns undefined if the VM does not own it. @throws Refusal.
 */
export async function checkOwnedDisk(api: Api, user: DiskUser): Promise<HandOver | undefined> {
  const config = await readConfig(api, user);
  const attached = fileIn(config[keyOf(user)]);
  if (attached === undefined || volumeOwnerId(attached) !== user.vmId) return undefined;
  refuseProtectedSource(user, config);
  await refuseSnapshots(api, user, attached);
  return ownedByVm(api, user, await requireCustody(api, user));
}

/** Call while a VM that stays is off. Gives the holder a disk that the VM owns, and attaches it under its new name. */
export async function protectDisk(api: Api, user: DiskUser & { slot: number }, report: Report): Promise<void> {
  const drive = (await readConfig(api, user))[keyOf(user)];
  // A killed run may have got as far as the holder.
  if (typeof drive !== 'string') return attachAgain(api, user, true);
  const way = await checkOwnedDisk(api, user);
  if (!way) return;
  // Up to here, the disk of the VM is untouched, so the node can return whatever fails.
  const holder = await provideEmptyHolder(api, user, way, report).catch((error: unknown) => {
    throw error instanceof Refusal
      ? error
      : refusal('step-failed', { ...aboutNode(user.node), message: messageOf(error) });
  });
  const volume = await giveToHolder(api, user, holder, way.volume);
  const renamed = new URLSearchParams({ [keyOf(user)]: drive.replace(/^[^,]*/, volume) });
  await api.call('PUT', `${guestPath(user)}/config?${renamed.toString()}`);
  report(`its data disk ${volume} belongs to ${diskHolderName(user)} again`);
}

/** @returns the volume. */
export async function moveToHolder(api: Api, user: DiskUser, way: HandOver, report: Report): Promise<string> {
  return giveToHolder(api, user, await provideEmptyHolder(api, user, way, report), way.volume);
}

async function provideEmptyHolder(api: Api, user: DiskUser, way: HandOver, report: Report): Promise<ProxmoxRow> {
  const { holder, volume } = way;
  if (holder && (await vacateHolder(api, user, holder, report))) return holder;
  return createHolder(api, { ...user, storage: storageOfVolume(volume) }, 'none', volumeOwnerId(volume));
}

async function giveToHolder(api: Api, user: DiskUser, holder: ProxmoxRow, volume: string): Promise<string> {
  const options = new URLSearchParams({ protection: '1', description: await notesWithOptions(api, user, holder) });
  await api.call('PUT', `${guestPath(holder)}/config?${options.toString()}`);
  await reassign(api, user, keyOf(user), holder, 'unused0');
  const moved = await heldVolume(api, holder);
  if (moved !== undefined) return moved;
  throw wouldBeLost(user, volume, notHeld(holder, moved));
}

/** Storage systems may use them, and their checks count all data outside of the system disk as kept for the next VM. */
function refuseOtherDisks(config: GuestConfig, user: DiskUser): void {
  const { node, vmId } = user;
  const kept = eachDisk(user).map(keyOf);
  const [, ...others] = Object.entries(config)
    .filter(([key, drive]) => DISK.test(key) && !kept.includes(key) && !String(drive).includes('media=cdrom'))
    .map(([key, drive]) => ({ key, volume: fileIn(drive) }))
    .filter(({ volume }) => volumeOwnerId(volume) === vmId || volume?.startsWith('/'))
    .sort((one, other) => slotOf(one.key) - slotOf(other.key));
  if (others.length === 0) return;
  const fix =
    `list them in nodes.${node}.hardware.dataDisk. Or move their data away and detach them in Proxmox. ` +
    'Then remove the unused disks there, or give them to another VM (Disk Action, Reassign Owner)';
  const disks = others.map(({ key, volume }) => `${key} (${volume})`);
  throw refusal('unused-disk', {
    ...aboutNode(node),
    message: `${node} would lose ${named(disks)}, because its next VM gets only a system disk and the data disks of the stack file.`,
    remedy: { fix },
  });
}

/** The storage checks count all data outside of the system disk as kept. That is wrong for a disk that the next VM lacks. */
function refuseDroppedDisks({ config, rows }: Present, user: DiskUser): void {
  const { cluster, node, vmId, host } = user;
  const kept = eachDisk(user).map(keyOf);
  const holders = rows.filter(({ tags }) => diskOfHolder(tagsIn(tags), cluster)?.node === node);
  const dropped = Object.keys(config).filter(
    (key) =>
      ATTACHED.test(key) &&
      !kept.includes(key) &&
      holders.some(({ vmid }) => vmid === volumeOwnerId(fileIn(config[key]))),
  );
  if (dropped.length === 0) return;
  const detach = `qm set ${vmId} --delete ${dropped.join(',')}`;
  const disks = dropped.map((key) => `${key} (${fileIn(config[key])})`);
  throw refusal('setting-lost', {
    ...aboutVm(vmId),
    message: `The next VM of ${node} would lack ${named(disks)}, which VM ${vmId} uses and the stack file does not have.`,
    remedy: { fix: `list it in dataDisk again. Or move its data away, and detach it on ${host}: ${detach}` },
  });
}

/**
 * Call for a VM whose disks no next VM gets. Storage systems and volumes of the cluster are checked, but nothing there
 * shows the data of a detached disk. @throws Refusal.
 */
export async function refuseDetachedDisks(api: Api, user: DiskUser): Promise<void> {
  const { vmId } = user;
  await refusePendingDetach(api, user);
  const config = await readConfig(api, user);
  const found = Object.keys(config).filter(
    (key) => key.startsWith('unused') && volumeOwnerId(fileIn(config[key])) === vmId,
  );
  if (found.length === 0) return;
  const disks = found.map((key) => `${key} (${fileIn(config[key])})`);
  throw refusal('unused-disk', {
    ...aboutVm(vmId),
    message: `VM ${vmId} is not deleted while it has ${counted(disks.length, 'detached disk')}, whose data its node may need: ${named(disks)}.`,
    remedy: {
      fix: 'check whether you need its data. Give it to another VM (Disk Action, Reassign Owner), or remove it',
    },
  });
}

/** A disk that could not be unplugged is missing from the configuration, until a stop of the VM makes it an unused disk. */
export async function readPendingDetaches(api: Api, user: DiskUser): Promise<string[]> {
  return (await readPending(api, user))
    .filter(({ key, value }) => ATTACHED.test(key) && !String(value).includes('media=cdrom'))
    .filter(({ value, pending }) => volumeOwnerId(fileIn(value)) === user.vmId && fileIn(pending) !== fileIn(value))
    .map(({ key, value }) => `${key} (${fileIn(value)})`);
}

async function refusePendingDetach(api: Api, user: DiskUser): Promise<void> {
  const { vmId, host } = user;
  const disks = await readPendingDetaches(api, user);
  if (disks.length === 0) return;
  throw refusal('unused-disk', {
    ...aboutVm(vmId),
    message: `VM ${vmId} is not deleted while it still uses ${named(disks)}, whose detach waits for a restart of that VM.`,
    remedy: { fix: `restart the VM, which takes its pods down. On ${host}: qm reboot ${vmId}` },
  });
}

/** The system disk has the lowest one. */
function slotOf(key: string): number {
  return Number(/\d+$/.exec(key)) + (key.startsWith('unused') ? LAST_SLOT : 0);
}

/**
 * The owner of the disk is not its holder: a person migrated it or removed its tags. Proxmox migrates a VM that is off
 * together with its disks, although another VM uses them. The copy gets no new data, and the original is deleted, unless
 * its storage refuses that while it is in use. So the next step must never delete anything.
 */
async function withoutHolder(api: Api, user: DiskUser, volume: string, owner: ProxmoxRow): Promise<Refusal> {
  const { host, vmId } = user;
  const { vmid, node } = owner;
  const failed = (found: string, next?: string): Refusal =>
    wouldBeLost(
      user,
      volume,
      `it belongs to VM ${vmid} on ${found}, and not to the VM ${diskHolderName(user)} on ${host} that should keep it`,
      next,
    );
  const { name } = await readConfig(api, owner);
  if (name !== diskHolderName(user)) return failed(node);
  if (node === host)
    return failed(
      `${node}, without its tags`,
      `on ${host}: qm set ${vmid} --tags '${holderTags(user, vmid).join(';')}'`,
    );
  const exists = await volumeExists(api, host, volume);
  const folder = (of: string): string => `/etc/pve/nodes/${of}/qemu-server/`;
  return failed(
    `${node}, with an old copy of the disk`,
    exists
      ? `on ${host}: mv ${folder(node)}${vmid}.conf ${folder(host)}`
      : `do not stop VM ${vmId}: its disk was deleted, and exists only until then. Back up its volumes from inside the cluster`,
  );
}

/** Writes what is only in the VM's memory to its disks. */
export async function shutDown(api: Api, user: DiskUser): Promise<void> {
  await api.task(user.host, 'POST', `${guestPath(user)}/status/shutdown?timeout=${SHUTDOWN}&forceStop=1`);
}

/** Proxmox would leave the disk's part of the snapshot behind, where no VM could delete it any more. */
export async function refuseSnapshots(
  api: Api,
  { node, vmId, host }: Omit<DiskUser, 'cluster'>,
  volume: string,
): Promise<void> {
  const names = await readSnapshotNames(api, { host, vmId });
  if (names.length === 0) return;
  const removals = names.map((name) => ['qm', 'delsnapshot', vmId, name]);
  const way = onHost('remove each once you no longer need to go back to it', host, ...removals);
  throw refusal('vm-has-snapshots', {
    ...aboutVm(vmId),
    message: `VM ${vmId} has ${counted(names.length, 'snapshot')} of the data disk of ${node} (${volume}), which no VM could delete afterwards: ${named(names)}.`,
    remedy: { fix: { ...way, text: way.text.replace(/^To/, 'to') } },
  });
}

/**
 * Call when a node returns to service. Undoes `handOver` for a VM that was not deleted: attaches the disk if it is missing,
 * and starts the VM. Safe to repeat. @returns whether the VM was off.
 * @throws Refusal if a running VM has another data disk or none: storage would start with an empty one.
 */
export async function reattachAndStart(api: Api, user: DiskUser): Promise<boolean> {
  const isOff = (await readGuestStatus(api, user)) === 'stopped';
  for (const disk of eachDisk(user)) await attachAgain(api, disk, isOff);
  if (isOff) await api.task(user.host, 'POST', `${guestPath(user)}/status/start`);
  return isOff;
}

async function attachAgain(api: Api, user: DiskUser & { slot: number }, isOff: boolean): Promise<void> {
  const { node, vmId, slot } = user;
  const key = keyOf(user);
  const attached = await attachedVolume(api, user, user);
  if (volumeOwnerId(attached) === vmId) return protectHolderAgain(api, user);
  const { holder, held } = await requireCustody(api, user, { config: NO_VM });
  // A node can be rebooted while the stack file has a further disk that was not created yet.
  if (slot > 1 && !holder && attached === undefined && !isOff) return;
  // A holder that was deleted is no reason to keep the node out of service. Its data is checked next.
  if (held === undefined && attached !== undefined && !isCsiVolume(attached, vmId)) return;
  if (held === undefined || (attached !== held && (attached !== undefined || !isOff)))
    throw refusal('data-disk-missing', {
      ...aboutVm(vmId),
      message: `VM ${vmId} has ${attached ?? 'no disk'} as ${key}, instead of the data disk of ${node} (${held ?? `that of VM ${diskHolderName(user)}`}).`,
      remedy:
        held === undefined
          ? { fix: restoreHolder(user, attached, holder) }
          : { fix: `shut VM ${vmId} down and detach its ${key}`, which: 'attaches the right disk' },
    });
  if (attached !== undefined) return;
  const former = holder && (await formerDrive(api, user, holder, held));
  const drive = new URLSearchParams({ [key]: former ?? driveOf(held, slot) });
  await api.call('PUT', `${guestPath(user)}/config?${drive.toString()}`);
}

/** A data disk in the configuration of a VM, as the VM's provider sets it. Proxmox backed it up while the VM owned it. */
function driveOf(volume: string, slot: number): string {
  const { iothread, ssd } = usualOptions(keyOf({ slot }));
  const flags = `${iothread ? ',iothread=1' : ''}${ssd ? ',ssd=1' : ''}`;
  return `${volume},aio=${DEFAULT_AIO},backup=1,discard=on${flags},serial=${serialOf(slot)}`;
}

function notHeld({ vmid }: ProxmoxRow, found = 'no disk'): string {
  return `VM ${vmid}, which should keep it as unused0, has ${found}`;
}

/** @param why follows "because". */
function wouldBeLost(
  { node }: DiskUser,
  disk: string | undefined,
  why: string,
  fix = 'correct this in Proxmox',
): Refusal {
  const message = `The data disk of ${node} (${disk ?? 'not attached'}) could be lost with its VM, because ${why}.`;
  return refusal('data-disk-not-transferable', { ...aboutNode(node), message, remedy: { fix } });
}
