import { randomUUID } from 'node:crypto';
import type { DiskStatus, LonghornNode, Replica } from './objects.js';

/** A disk on which Longhorn can create a replica. */
export interface Disk {
  nodeID: string;
  diskID: string;
  diskPath: string;
}

/** User volumes of Talos, which are on the data disk. */
const ON_DATA_DISK = /^\/var\/mnt\//;

/** The status of the disks in the node's list: a new entry gets the UUID of the directory, which then is Ready. */
export function alignDisks({ spec, status }: LonghornNode, replicas: readonly Replica[]): Record<string, DiskStatus> {
  const found = (name: string): DiskStatus =>
    status?.diskStatus[name] ?? {
      diskUUID: randomUUID(),
      storageScheduled: 0,
      conditions: [{ type: 'Ready', status: 'True', reason: '' }],
    };
  return Object.fromEntries(
    Object.keys(spec.disks).map((name) => {
      const disk = found(name);
      const here = replicas.filter((replica) => replica.spec.diskID === disk.diskUUID);
      return [
        name,
        { ...disk, storageScheduled: here.reduce((sum, { spec: { volumeSize } }) => sum + Number(volumeSize), 0) },
      ];
    }),
  );
}

/** The directories are empty now. Longhorn compares the UUID in each of them, and does not use them any more. */
export function withoutDisks({ spec, status }: LonghornNode, dataDiskKept: boolean): Record<string, DiskStatus> {
  return Object.fromEntries(
    Object.entries(status?.diskStatus ?? {}).map(([name, disk]) => {
      if (dataDiskKept && ON_DATA_DISK.test(spec.disks[name]?.path ?? '')) return [name, disk];
      return [name, { ...disk, conditions: [{ type: 'Ready', status: 'False', reason: 'DiskFilesystemChanged' }] }];
    }),
  );
}

/** Disks that Longhorn can read, and whether it may create or reuse replicas there. @param minimalFree percent. */
export function readyDisks(
  { metadata, spec, status }: LonghornNode,
  minimalFree = 25,
): (Disk & { schedulable: boolean })[] {
  return Object.entries(status?.diskStatus ?? {}).flatMap(([name, { diskUUID, conditions, ...space }]) => {
    const disk = spec.disks[name];
    if (!disk || conditions.some((condition) => condition.status === 'False')) return [];
    const { storageMaximum = 1, storageAvailable = storageMaximum } = space;
    const schedulable = disk.allowScheduling && 100 * storageAvailable > minimalFree * storageMaximum;
    return [{ nodeID: metadata?.name ?? '', diskID: diskUUID, diskPath: disk.path, schedulable }];
  });
}
