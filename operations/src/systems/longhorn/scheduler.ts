import { holds } from '../../clients/kubernetesObjects.js';
import {
  settingValue,
  type DiskStatus,
  type LonghornDisk,
  type LonghornNode,
  type LonghornVolume,
  type SettingObject,
} from './objects.js';

/* The rules by which Longhorn's scheduler gives a replica a disk. */

/** Percent of a disk that must be free, or Longhorn neither creates nor reuses a replica there. */
export const MINIMAL_FREE = 'storage-minimal-available-percentage';

export interface Disk {
  node: LonghornNode;
  spec: LonghornDisk;
  status: DiskStatus;
}

export function readyDisks(node: LonghornNode): Disk[] {
  return Object.entries(node.status?.diskStatus ?? {})
    .filter(([, status]) => holds({ status }, 'Ready'))
    .map(([name, status]) => ({ node, spec: node.spec?.disks?.[name] ?? {}, status }));
}

export function isStrictLocal(volume: LonghornVolume | undefined): boolean {
  return volume?.spec?.dataLocality === 'strict-local';
}

export class Scheduler {
  constructor(private readonly settings: SettingObject[]) {}

  /** Whether the owner lets Longhorn put replicas on the disk, and reuse failed ones. */
  isEnabled({ node, spec }: Disk): boolean {
    return [node.spec, spec].every((one) => one?.allowScheduling !== false && one?.evictionRequested !== true);
  }

  /** Whether the disk can get a new replica of the volume, wherever its other replicas are. */
  accepts(disk: Disk, volume: LonghornVolume | undefined): boolean {
    const { nodeSelector, diskSelector, dataEngine } = volume?.spec ?? {};
    return (
      this.isEnabled(disk) &&
      !isStrictLocal(volume) &&
      (disk.spec.diskType === 'block') === (dataEngine === 'v2') &&
      this.hasTags(disk.node.spec?.tags, nodeSelector, 'allow-empty-node-selector-volume') &&
      this.hasTags(disk.spec.tags, diskSelector, 'allow-empty-disk-selector-volume') &&
      this.hasRoom(disk, volume)
    );
  }

  /** Percent, if the disk has too little free space. The condition `Schedulable` also counts space that is only promised. */
  shortage({ status }: Disk, usedBytes = 0): { free: number; needed: number } | undefined {
    const { storageAvailable = 0, storageMaximum } = status;
    if (!storageMaximum) return undefined;
    const free = (100 * (storageAvailable - usedBytes)) / storageMaximum;
    const needed = Number(settingValue(this.settings, MINIMAL_FREE) ?? 25);
    return free <= needed ? { free, needed } : undefined;
  }

  /** Whether two replicas of the volume may be on one node. */
  mayShareNodes(volume: LonghornVolume | undefined): boolean {
    return this.isSoft(volume?.spec?.replicaSoftAntiAffinity, 'replica-soft-anti-affinity') ?? false;
  }

  /** Whether two replicas of the volume may be in one zone. All nodes without a zone count as one. */
  mayShareZones(volume: LonghornVolume | undefined): boolean {
    return this.isSoft(volume?.spec?.replicaZoneSoftAntiAffinity, 'replica-zone-soft-anti-affinity') ?? true;
  }

  get avoidsCordonedNodes(): boolean {
    return settingValue(this.settings, 'disable-scheduling-on-cordoned-node') !== 'false';
  }

  private isSoft(own: string | undefined, setting: string): boolean | undefined {
    if (own && own !== 'ignored') return own === 'enabled';
    const value = settingValue(this.settings, setting);
    return value === undefined ? undefined : value === 'true';
  }

  private hasTags(tags: string[] | null | undefined, wanted: string[] | null | undefined, setting: string): boolean {
    if (wanted?.length) return wanted.every((tag) => tags?.includes(tag));
    return !tags?.length || settingValue(this.settings, setting) !== 'false';
  }

  private hasRoom(disk: Disk, volume: LonghornVolume | undefined): boolean {
    const { storageMaximum, storageScheduled = 0, conditions } = disk.status;
    if (conditions?.some(({ type, status }) => type === 'Schedulable' && status === 'False')) return false;
    if (!storageMaximum) return true;
    const percent = Number(settingValue(this.settings, 'storage-over-provisioning-percentage') ?? 100);
    const limit = ((storageMaximum - (disk.spec.storageReserved ?? 0)) * percent) / 100;
    const fits = storageScheduled + Number(volume?.spec?.size ?? 0) <= limit;
    return fits && this.shortage(disk, volume?.status?.actualSize) === undefined;
  }
}
