import {
  canStore,
  type ProxmoxSite,
  reservesDisks,
  type SiteStorage,
  isHostOnline,
  isStorageFull,
} from '../../../clients/proxmox/inventory.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import { isUnbuilt, effectsOf } from '../../../runtime/contract/nodeChange.js';
import { newDisks } from './newVms.js';
import { type NodeChange, type PreparedTemplate, wantedDisksOf } from '../../request.js';
import { GIB, gib } from '../../../runtime/sizes.js';

const { blocker, warning } = findingsAbout('proxmox');

/**
 * Whether the system disk of each node fits at its place in the rollout. Otherwise the node would stay out of service.
 * @param changes in the order of the rollout.
 */
export function diskSpaceFindings(site: ProxmoxSite, changes: NodeChange[], prepare: PreparedTemplate[]): Finding[] {
  return changes.flatMap((change, index) => {
    const [system] = wantedDisksOf(change);
    const storage = site.storages.find(({ name, host }) => name === system?.storage && host === change.host);
    if (!system || storage?.free === undefined || !isHostOnline(site, change.host)) return [];
    if (isStorageFull(storage) && effectsOf(change).vm !== 'kept' && !isUnbuilt(change))
      return fullStorage(storage, change);
    const old = oldDisk(site, storage, change);
    const more = system.size * GIB - old.bytes;
    const earlier = changes.slice(0, index);
    // `newVmFindings` adds up a run that has only new nodes.
    const counted = [...earlier, change].every(isUnbuilt) ? [] : earlier;
    const taken = counted.reduce((sum, one) => sum + growth(site, storage, one), templates(site, storage, prepare));
    const free = Math.max(0, storage.free - taken);
    const needed = more > free ? more : more + old.doubtful;
    if (needed <= free) return [];
    const isCertain = reservesDisks(storage) && more > free;
    const left = taken === 0 ? 'are free' : 'will be free after the earlier steps of the rollout';
    const details = {
      node: change.name,
      object: `storage ${storage.name} on ${change.host}`,
      expected: `${gib(needed)} more for VM ${change.vmId}`,
      found: `${gib(free)} free`,
      message: `The new disk of ${change.name} ${isCertain ? 'does' : 'may'} not fit on the storage ${storage.name} of ${change.host}. It needs ${gib(needed)} more, and ${gib(free)} ${left}.`,
    } as const;
    return isCertain
      ? blocker('disk-does-not-fit', { ...details, next: person('Free some space, or give the node a smaller disk.') })
      : warning('disk-may-not-fit', { ...details, next: person('Free some space; thin storage may need less.') });
  });
}

function fullStorage(
  { name, free = 0 }: SiteStorage,
  { name: node, host }: Pick<NodeChange, 'name' | 'host'>,
): Finding {
  return blocker('storage-full', {
    node,
    object: `storage ${name} on ${host}`,
    found: `${gib(Math.max(0, free))} free`,
    message: `${node} cannot get a new VM, because the storage ${name} of ${host} is full.`,
    next: person('Free some space, or extend the storage.'),
  });
}

function reaches({ shared, host }: SiteStorage, from: string | undefined): boolean {
  return shared || host === from;
}

/**
 * The bytes that the node's current system disk has on the storage. Its VM releases them before the next one is cloned.
 * `doubtful`: those of them that may be on another storage.
 */
function oldDisk(site: ProxmoxSite, storage: SiteStorage, change: NodeChange): { bytes: number; doubtful: number } {
  const { vmId, vm } = change;
  const bytes = site.guests.find(({ vmid, host }) => vmid === vmId && reaches(storage, host))?.disk ?? 0;
  if (effectsOf(change).vm === 'kept') return { bytes, doubtful: 0 };
  if (vm.storage !== undefined) return { bytes: vm.storage === storage.name ? bytes : 0, doubtful: 0 };
  const hasOthers = site.storages.some(
    (one) => one !== storage && one.host === storage.host && canStore(one, 'images'),
  );
  return { bytes, doubtful: hasOthers ? bytes : 0 };
}

/** The bytes that a change takes from the storage. Negative if it frees some. */
function growth(site: ProxmoxSite, storage: SiteStorage, change: NodeChange): number {
  const disks = isUnbuilt(change) ? newDisks(site, change) : wantedDisksOf(change).slice(0, 1);
  const here = reaches(storage, change.host) ? disks.filter((disk) => disk.storage === storage.name) : [];
  const leaves = effectsOf(change).vm !== 'kept' && change.vm.storage === storage.name;
  if (here.length === 0 && !leaves) return 0;
  return here.reduce((sum, { size }) => sum + size * GIB, -oldDisk(site, storage, change).bytes);
}

/** The bytes of further templates. They are created before the first node changes, and are almost empty. */
function templates({ guests }: ProxmoxSite, storage: SiteStorage, prepare: PreparedTemplate[]): number {
  if (!reservesDisks(storage)) return 0;
  return prepare
    .filter(({ host, disk }) => disk.storage === storage.name && reaches(storage, host))
    .filter(({ vmId }) => !guests.some(({ vmid }) => vmid === vmId))
    .reduce((sum, { disk }) => sum + disk.size * GIB, 0);
}
