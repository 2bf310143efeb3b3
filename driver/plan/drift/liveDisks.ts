import { eachDisk, keyOf } from '@prox-ops/operations/clients/diskSlots';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { type GuestConfig, readConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { volumeExists } from '@prox-ops/operations/clients/proxmox/volumes';
import { earlierDisk } from '@prox-ops/operations/dataDisk/earlierDisk';
import { checkOwnedDisk, handOverProblem } from '@prox-ops/operations/dataDisk/handOver';
import { type Api, type DiskUser, fileIn, isCsiVolume, volumeOwnerId } from '@prox-ops/operations/dataDisk/holder';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { NO_VM, readCustody } from '@prox-ops/operations/dataDisk/custody';

/** What Proxmox shows about a data disk that had a holder when its node joined. */
export interface LiveDisk {
  user: DiskUser & { slot: number };
  /** What the node's VM has in the disk's slot. */
  attached: string | undefined;
  holder?: ProxmoxRow & { config: GuestConfig };
  /** The volume that has the node's data, as far as that is known. */
  volume: string | undefined;
  /** The VM with the id in the name of that volume. */
  owner?: ProxmoxRow | undefined;
  /** That VM is on a host that does not answer, so nothing else is known about the disk. */
  isOwnerUnreachable?: true;
  exists: boolean;
  /** The copy that the holder has of a disk which the node's VM owns. */
  earlier?: string;
  /** The VM owns its disk, and this volume is left from a holder that was deleted. */
  withoutHolder?: string;
  /** Why the holder cannot have that volume. */
  obstacle?: Refusal | undefined;
}

/**
 * @param config of the node's VM; undefined if it has none. @param recorded the volumes of the state, by slot.
 * @throws ProxmoxError.
 */
export async function readDisks(
  api: Api,
  rows: ProxmoxRow[],
  node: DiskUser,
  config: GuestConfig | undefined,
  recorded: Record<number, string>,
): Promise<LiveDisk[]> {
  const disks: LiveDisk[] = [];
  for (const user of eachDisk(node)) {
    const attached = fileIn(config?.[keyOf(user)]);
    const volume = recorded[user.slot];
    const owner = rows.find(({ vmid }) => vmid === volumeOwnerId(attached ?? volume));
    if (owner && owner.status === undefined) {
      disks.push({ user, attached, volume: attached ?? volume, exists: true, owner, isOwnerUnreachable: true });
      continue;
    }
    const custody = await readCustody(api, user, { rows, config: config ?? NO_VM });
    // Without an answer, nothing is reported about the disk. A holder with a wrong volume is reported like any other.
    if (custody.is === 'unknown' && (custody.error instanceof ProxmoxError || !custody.holder)) throw custody.error;
    const holder = custody.holder && { ...custody.holder, config: await readConfig(api, custody.holder) };
    const disk = { user, attached, ...(holder && { holder }) };
    disks.push(await (custody.is === 'ownedByVm' ? describeOwnedDisk : describeHeldDisk)(api, rows, disk, volume));
  }
  return disks;
}

type FoundDisk = Pick<LiveDisk, 'user' | 'attached' | 'holder'>;

/** Adds what keeps the disk from returning to its holder, and the copy that the holder still has. */
async function describeOwnedDisk(api: Api, rows: ProxmoxRow[], disk: FoundDisk, recorded?: string): Promise<LiveDisk> {
  const { user, attached, holder } = disk;
  const obstacle = await checkOwnedDisk(api, user).then(() => undefined, refusalIn);
  const earlier = holder && !obstacle ? await earlierDisk(api, user, holder) : undefined;
  const isOrphaned = !holder && recorded !== undefined && !rows.some(({ vmid }) => vmid === volumeOwnerId(recorded));
  const isLeft =
    isOrphaned && obstacle !== undefined && (await volumeExists(api, user.host, recorded).catch(trueIfHidden));
  return {
    ...disk,
    ...(isLeft && { withoutHolder: recorded }),
    volume: attached,
    exists: true,
    obstacle,
    ...(earlier?.is === 'there' && { earlier: earlier.volume }),
  };
}

/** Adds the volume that the holder should have, whether it exists, and which VM owns it. */
async function describeHeldDisk(api: Api, rows: ProxmoxRow[], disk: FoundDisk, recorded?: string): Promise<LiveDisk> {
  const { user, attached, holder } = disk;
  const used = isCsiVolume(attached, user.vmId) ? undefined : attached;
  const volume = fileIn(holder?.config['unused0']) ?? used ?? recorded;
  const owner = rows.find(({ vmid }) => vmid === volumeOwnerId(volume));
  const exists = volume !== undefined && (await volumeExists(api, user.host, volume).catch(trueIfHidden));
  const isElsewhere = !holder && owner !== undefined && attached !== undefined;
  const obstacle = isElsewhere ? await handOverProblem(api, { ...user, slots: undefined }) : undefined;
  return { ...disk, volume, owner, exists, obstacle };
}

/** A token that can only read sees no volumes, and deletes no VM either. */
function trueIfHidden(error: unknown): boolean {
  if (error instanceof ProxmoxError && error.status === 403) return true;
  throw error;
}

function refusalIn(error: unknown): Refusal {
  if (error instanceof Refusal) return error;
  throw error;
}
