import {
  namespacedName,
  type Condition,
  type KubeObject,
  type Metadata,
  type Pod,
} from '../../clients/kubernetesObjects.js';
import type { DataLocation } from '../../storage/backend.js';
import { type ClusterObjects, identityOf, withoutEndSlash, type Identity } from '../../workloads/objects.js';

export const NAME = 'Longhorn';
export const DRIVER = 'driver.longhorn.io';
export const LONGHORN_API = '/apis/longhorn.io/v1beta2';
/** Longhorn's reason if a directory is on another disk than before: it does not use the directory any more. */
const DISK_REPLACED = 'DiskFilesystemChanged';

/** A time is an empty string until the event has happened. */
export interface Replica extends KubeObject {
  spec?: {
    volumeName?: string;
    diskID?: string;
    /** In bytes. */
    volumeSize?: string;
    nodeID?: string;
    /** The directory of its disk. A block device for version 2 of Longhorn's data engine. */
    diskPath?: string;
    healthyAt?: string;
    failedAt?: string;
    lastHealthyAt?: string;
    lastFailedAt?: string;
  };
}

export interface LonghornVolume extends KubeObject {
  spec?: {
    staleReplicaTimeout?: number;
    numberOfReplicas?: number;
    disableFrontend?: boolean;
    accessMode?: string;
    /** In bytes. */
    size?: string;
    dataEngine?: string;
    dataLocality?: string;
    offlineRebuilding?: string;
    /** It keeps restoring the backups of a volume in another cluster. */
    Standby?: boolean;
    nodeSelector?: string[] | null;
    diskSelector?: string[] | null;
    replicaSoftAntiAffinity?: string;
    replicaZoneSoftAntiAffinity?: string;
  };
  status?: {
    state?: string;
    robustness?: string;
    currentNodeID?: string;
    actualSize?: number;
    conditions?: Condition[] | null;
  };
}

export interface Engine extends KubeObject {
  spec?: { volumeName?: string };
  status?: Partial<Record<'rebuildStatus' | 'restoreStatus' | 'cloneStatus', Record<string, ReplicaWork> | null>>;
}

interface ReplicaWork {
  isRebuilding?: boolean;
  isRestoring?: boolean;
  isCloning?: boolean;
  /** Percent. */
  progress?: number;
}

export interface SettingObject extends KubeObject {
  value?: string;
}

export type LonghornAttachment = KubeObject<{
  attachmentTickets?: Record<string, { type?: string; nodeID?: string }> | null;
}>;

export interface LonghornObjects {
  replicas: Replica[];
  nodes: LonghornNode[];
  volumes: LonghornVolume[];
  engines: Engine[];
  settings: SettingObject[];
  attachments: LonghornAttachment[];
  /** Settings that the Helm chart has a value for. */
  chartValues: Record<string, string>;
}

export interface LonghornNode extends KubeObject {
  spec?: Scheduling & { disks?: Record<string, LonghornDisk> };
  status?: { zone?: string; diskStatus?: Record<string, DiskStatus> };
}

/** What the owner sets for a node, and for each of its disks. */
interface Scheduling {
  allowScheduling?: boolean;
  evictionRequested?: boolean;
  tags?: string[] | null;
}

export interface LonghornDisk extends Scheduling {
  path?: string;
  diskType?: string;
  /** Bytes. */
  storageReserved?: number;
}

export interface DiskStatus {
  diskUUID?: string;
  /** Bytes of replicas and backing images. */
  storageScheduled?: number;
  /** Bytes of its file system. */
  storageMaximum?: number;
  storageAvailable?: number;
  conditions?: Condition[] | null;
}

export function isReplaced({ conditions }: DiskStatus): boolean {
  return (conditions ?? []).some(({ reason }) => reason === DISK_REPLACED);
}

/** Longhorn reports this while a node is down, and for half a minute after its manager has started. */
export function isUnchecked({ conditions }: DiskStatus): boolean {
  return (conditions ?? []).some(({ type, reason }) => type === 'Ready' && reason === 'NodeNotReady');
}

export function settingValue(settings: SettingObject[], name: string): string | undefined {
  return settings.find(({ metadata }) => metadata.name === name)?.value;
}

/** Longhorn finds the failed replicas of a volume only after it has attached it. */
export function isVolumeInUse({ status }: LonghornVolume): boolean {
  return status?.state === 'attached' || status?.state === 'attaching';
}

export function isInstanceManager({ metadata }: Pick<Pod, 'metadata'>): boolean {
  return metadata.labels?.['longhorn.io/component'] === 'instance-manager';
}

/** Whether the claim is a generic ephemeral volume, which is deleted with its pod. */
export function endsWithPod(claim: string, { claims }: ClusterObjects): boolean {
  const found = claims.find((one) => namespacedName(one) === claim);
  return found?.metadata.ownerReferences?.some(({ kind }) => kind === 'Pod') === true;
}

export function placeOfDisk(path: string | undefined): DataLocation {
  if (path === undefined) return 'unknown';
  return path.startsWith('/dev/') ? 'device' : { path: withoutEndSlash(path) };
}

export function volumeOf({ spec }: Replica): string {
  return spec?.volumeName ?? '';
}

/** Replicas of a volume that was never attached have no data. */
export function wasUsed({ spec }: Replica): boolean {
  const { healthyAt, failedAt, lastHealthyAt, lastFailedAt } = spec ?? {};
  return [healthyAt, failedAt, lastHealthyAt, lastFailedAt].some(Boolean);
}

/** One that is being rebuilt has no `healthyAt` yet. */
export function isHealthyReplica({ metadata, spec }: Replica): boolean {
  return Boolean(spec?.healthyAt) && !spec?.failedAt && metadata.deletionTimestamp === undefined;
}

/** A volume by its claim, or by its name in Longhorn if it has no PersistentVolume. */
export function longhornVolumeIdentity({ namespace, name, uid }: Metadata, cluster: ClusterObjects): Identity {
  const bound = cluster.volumes.find(({ spec: { csi } = {} }) => csi?.driver === DRIVER && csi.volumeHandle === name);
  return bound ? identityOf(bound, cluster) : { name: `${namespace}/${name}`, uid, usedBy: [] };
}
