import type { Talos } from '../clients/talos.js';
import type { TalosVolume } from '../clients/talosOutput.js';
import type { LastCopy, Place, StorageSystem } from './backend.js';

/** Talos mounts user volumes below this directory, and names them u-NAME. */
const USER_VOLUMES = '/var/mnt/';

/** A node's data disk, as its machine sees it. */
export interface SeenDisk {
  /** Directories on it, e.g. /var/mnt/longhorn. */
  paths: string[];
  /** UUIDs of everything on it that has one: the same data has the same ones. */
  contents: string[];
  /** User volumes that are not mounted (yet). An empty directory on the system disk takes their place. */
  missing: string[];
}

/** Directories on the node's data disk. @throws TalosError when the machine does not answer. */
export async function dataDiskPaths(talos: Pick<Talos, 'volumes'>, address: string): Promise<string[]> {
  return pathsIn(await talos.volumes(address));
}

/** A volume of the type `directory` has no disk: it is a directory on the system disk. */
function pathsIn(volumes: TalosVolume[]): string[] {
  const system = volumes.find(({ id }) => id === 'EPHEMERAL')?.disk;
  return volumes
    .filter(({ id, disk, phase }) => id.startsWith('u-') && phase === 'ready' && disk !== '' && disk !== system)
    .map(pathOf);
}

function pathOf({ id }: TalosVolume): string {
  return `${USER_VOLUMES}${id.slice(2)}`;
}

/** @throws TalosError when the machine does not answer. */
export async function seenDataDisk(
  talos: Pick<Talos, 'volumes' | 'dataDiskContents'>,
  address: string,
  slots?: readonly number[],
): Promise<SeenDisk> {
  const [volumes, contents] = await Promise.all([talos.volumes(address), talos.dataDiskContents(address, slots)]);
  return {
    paths: pathsIn(volumes),
    contents,
    missing: volumes.filter(({ id, phase }) => id.startsWith('u-') && phase !== 'ready').map(pathOf),
  };
}

/**
 * Whether data is on the node's data disk. Talos fills the system disk with its own partitions, so a volume group or a
 * pool on a separate device can only be on the data disk. @param paths see `SeenDisk`.
 */
export function isOnDataDisk(place: Place, paths: readonly string[]): boolean {
  if (typeof place === 'string') return place === 'device';
  return paths.some((path) => place.path === path || place.path.startsWith(`${path}/`));
}

/** Last copies that are deleted with a VM whose data disk is kept, and those that only wait for the node's return. */
export function sortLastCopies(
  copies: readonly LastCopy[],
  paths: readonly string[],
): { lost: LastCopy[]; waiting: LastCopy[] } {
  const kept = copies.filter(({ place }) => isOnDataDisk(place, paths));
  const waiting = kept.filter(({ dispensable }) => dispensable === undefined);
  return { lost: copies.filter((copy) => !kept.includes(copy)), waiting };
}

/** Whether all copies of the system stay on the data disk. Otherwise, a system that can do so moves them away first. */
export function staysOnDataDisk(system: StorageSystem, node: string, paths: readonly string[]): boolean {
  return system.copies(node).every(({ place }) => isOnDataDisk(place, paths));
}

/** Whether the directory is where Talos mounts user volumes. Only the machine knows on which disk they are. */
export function mayBeOnDataDisk({ place }: LastCopy): boolean {
  return typeof place !== 'string' && place.path.startsWith(USER_VOLUMES);
}
