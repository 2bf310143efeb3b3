import { posix } from 'node:path';
import type { Talos } from '../clients/talos.js';
import type { TalosVolume } from '../clients/talosOutput.js';
import type { Settings } from '../runtime/contract/contract.js';
import { listed } from '../runtime/errors.js';
import type { LastCopy, DataLocation, StorageSystem } from './backend.js';

/** Talos mounts user volumes below this directory, and names them u-NAME. */
export const USER_VOLUMES = '/var/mnt/';
/** A disk with one of these volumes is deleted with the VM. */
const OF_THE_SYSTEM = ['META', 'STATE', 'EPHEMERAL'];

/**
 * The places on a node that outlive its VM. Talos shows what is on the system disk. That the VM has no other disks than
 * its kept ones is checked in Proxmox (`checkHandOver`).
 */
export interface KeptPlaces {
  /** Directories that are mounted from a data disk, e.g. /var/mnt/data. */
  paths: string[];
  /**
   * Devices that are deleted with the VM. Storage systems do not say which device they use, so one of these is enough
   * that no device counts as kept. Absent in a lease of an earlier release.
   */
  deletedDevices?: string[];
  /** In place of `paths`, if the machine is too broken to show its mounts. See `configuredMounts`. */
  configuredPaths?: string[];
}

/** A node's data disk, as its machine sees it. */
export interface SeenDisk extends KeptPlaces {
  /** UUIDs of everything on it that has one: the same data has the same ones. */
  contents: string[];
}

/** @throws TalosError when the machine does not answer. */
export async function readKeptPlaces(
  talos: Pick<Talos, 'volumes' | 'loopPools'>,
  address: string,
  configuredPaths?: string[],
): Promise<KeptPlaces> {
  return keptPlaces(...(await Promise.all([talos.volumes(address), talos.loopPools(address)])), configuredPaths);
}

/** @param configuredPaths count only without /var, because Talos then mounts nothing below it. */
export function keptPlaces(
  volumes: readonly TalosVolume[],
  loopPools: readonly string[] = [],
  configuredPaths?: string[],
): KeptPlaces {
  const hasVar = volumes.some((volume) => volume.id === 'EPHEMERAL' && isMounted(volume));
  const kept = outsideSystemDisk(volumes);
  const raw = volumes.filter((volume) => volume.id.startsWith('r-') && volume.disk !== '' && !kept.includes(volume));
  return {
    paths: kept.filter((volume) => isUserVolume(volume) && isMounted(volume)).map(mountPointOf),
    deletedDevices: [
      ...raw.map(({ id }) => `the raw volume ${id.slice(2)} on the system disk`),
      ...loopPools.map((device) => `the loop device ${device}`),
    ],
    ...(!hasVar && configuredPaths && { configuredPaths }),
  };
}

/**
 * What counts as kept if the machine does not answer: devices, unless the stack file casts doubt, and what its configuration
 * mounts from a data disk. All its user volumes count if its VM is gone: then no system disk is left to protect.
 */
export function unconfirmedPlaces(
  {
    rawVolumeOnSystemDisk,
    goneNodes,
    dataMounts,
  }: Pick<Settings, 'rawVolumeOnSystemDisk' | 'goneNodes' | 'dataMounts'>,
  node = '',
): KeptPlaces {
  const configuredPaths = dataMounts?.[node];
  return {
    ...(configuredPaths && { configuredPaths }),
    paths: goneNodes?.includes(node) ? [posix.resolve(USER_VOLUMES)] : [],
    deletedDevices: rawVolumeOnSystemDisk ? ['a raw volume that a patch puts on the system disk'] : [],
  };
}

/** A volume of the type `directory` has no disk: it is a directory on the system disk. */
export function outsideSystemDisk(volumes: readonly TalosVolume[]): TalosVolume[] {
  const system = volumes.filter(({ id }) => OF_THE_SYSTEM.includes(id)).map(({ disk }) => disk);
  return volumes.filter(({ disk }) => disk !== '' && !system.includes(disk));
}

function isUserVolume({ id }: TalosVolume): boolean {
  return id.startsWith('u-');
}

function isMounted({ phase, unmounted }: TalosVolume): boolean {
  return phase === 'ready' && !unmounted;
}

export function mountPointOf({ id }: TalosVolume): string {
  return `${USER_VOLUMES}${id.slice(2)}`;
}

/** User volumes that are not mounted (yet). A pod would write to the system disk instead. */
export function missingVolumes(volumes: readonly TalosVolume[]): TalosVolume[] {
  return volumes.filter((volume) => isUserVolume(volume) && !isMounted(volume));
}

/** `/var/mnt/data is not mounted (failed: no disks matched selector for volume)` */
export function describeMissing(volume: TalosVolume): string {
  return `${mountPointOf(volume)} is not mounted (${[volume.phase, volume.error].filter(Boolean).join(': ')})`;
}

export function isOnDataDisk(
  place: DataLocation,
  { paths, deletedDevices = [], configuredPaths = [] }: KeptPlaces,
): boolean {
  if (typeof place === 'string') return place === 'device' && deletedDevices.length === 0;
  const mounts = place.needsDirectory ? [...paths, ...configuredPaths] : paths;
  return mounts.some((path) => `${posix.normalize(place.path)}/`.startsWith(`${path}/`));
}

/** Last copies that are deleted with a VM whose data disk is kept, and those that only wait for the node's return. */
export function sortLastCopies(
  copies: readonly LastCopy[],
  places: KeptPlaces,
): { lost: LastCopy[]; waiting: LastCopy[] } {
  const kept = copies.filter(({ place }) => isOnDataDisk(place, places));
  const doubt = `it may be on ${listed(places.deletedDevices ?? [])} instead of the data disk`;
  const lost = copies
    .filter((copy) => !kept.includes(copy))
    .map((copy) => (copy.place === 'device' ? { ...copy, why: `${copy.why}, and ${doubt}` } : copy));
  return { lost, waiting: kept.filter(({ dispensable }) => dispensable === undefined) };
}

/** Whether all copies of the system stay on the data disk. Otherwise, a system that can do so moves them away first. */
export function staysOnDataDisk(system: StorageSystem, node: string, places: KeptPlaces): boolean {
  return system.copies(node).every(({ place }) => isOnDataDisk(place, places));
}

/** Whether the directory is where Talos mounts user volumes. Only the machine knows on which disk they are. */
export function mayBeOnDataDisk({ place }: Pick<LastCopy, 'place'>): boolean {
  return typeof place !== 'string' && place.path.startsWith(USER_VOLUMES);
}
