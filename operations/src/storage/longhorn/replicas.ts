import { holds } from '../../clients/kubernetesObjects.js';
import type { ClusterObjects } from '../../workloads/objects.js';
import {
  isGood,
  volumeOf,
  wasUsed,
  type LonghornNode,
  type LonghornObjects,
  type LonghornVolume,
  type Replica,
} from './objects.js';

/** With the value 0, Longhorn rebuilds no replica. */
export const REBUILD_LIMIT = 'concurrent-replica-rebuild-per-node-limit';

/** Percent of a disk that must be free, or Longhorn neither creates nor reuses a replica there. */
export const MINIMAL_FREE = 'storage-minimal-available-percentage';

interface Disk {
  node: string;
  uuid: string | undefined;
  /** Longhorn may put replicas on it, and reuse failed ones. */
  allowed: boolean;
  full: boolean;
  /** Percent. Undefined if Longhorn has not measured it. */
  free: number | undefined;
}

/** Where Longhorn's replicas are, which of them count, and which it will rebuild. */
export class Replicas {
  /**
   * Only disks that are Ready. If a node returns with an empty disk, Longhorn reports that the disk is not, but still lists
   * the replicas of unused volumes on it as healthy.
   */
  private readonly disks: Disk[];
  /** Whether each node is Ready. */
  private readonly ready: Map<string, boolean>;

  constructor(
    private readonly objects: LonghornObjects,
    cluster: ClusterObjects,
  ) {
    this.disks = objects.nodes.flatMap(readyDisks);
    this.ready = new Map(cluster.nodes.map((node) => [node.metadata.name, holds(node, 'Ready')]));
  }

  /** Those that have data. */
  on(node: string): Replica[] {
    return this.objects.replicas.filter((replica) => replica.spec?.nodeID === node && wasUsed(replica));
  }

  /** The volumes of which the node has a healthy replica. */
  volumesOn(node: string): string[] {
    return [...new Set(this.on(node).filter(isGood).map(volumeOf))];
  }

  of(volume: string | undefined): Replica[] {
    return this.objects.replicas.filter(({ spec }) => spec?.volumeName === volume);
  }

  /** Healthy replicas on nodes and disks that are Ready. */
  good(volume: string | undefined, away: readonly string[]): Replica[] {
    return this.of(volume).filter((replica) => {
      const node = replica.spec?.nodeID ?? '';
      return isGood(replica) && this.isReady(node) && !away.includes(node) && this.hasDisk(replica);
    });
  }

  volume(name: string | undefined): LonghornVolume | undefined {
    return this.objects.volumes.find(({ metadata }) => metadata.name === name);
  }

  /** Longhorn completes a volume only while it is attached. */
  isAttached(volume: string | undefined): boolean {
    return this.volume(volume)?.status?.state === 'attached';
  }

  isReady(node: string): boolean {
    return this.ready.get(node) === true;
  }

  get rebuildsAreOff(): boolean {
    return this.setting(REBUILD_LIMIT) === '0';
  }

  /**
   * Whether waiting gives an incomplete volume another replica. One that wants more replicas than there are nodes with a
   * disk is degraded for ever.
   */
  willGrow(volume: string): boolean {
    if (this.rebuildsAreOff) return false;
    const good = this.good(volume, []);
    const isComing = (replica: Replica): boolean => {
      const { nodeID = '', failedAt } = replica.spec ?? {};
      if (!this.ready.has(nodeID) || good.some(({ spec }) => spec?.nodeID === nodeID)) return false;
      return !this.isReady(nodeID) || (this.hasDisk(replica) && (!failedAt || this.isReusable(replica)));
    };
    if (this.of(volume).some(isComing)) return true;
    const conditions = this.volume(volume)?.status?.conditions ?? [];
    return (
      !conditions.some(({ type, status }) => type === 'Scheduled' && status === 'False') && this.hasSpareNode(volume)
    );
  }

  /** Whether a node without a healthy replica of the volume can get one. */
  hasSpareNode(volume: string): boolean {
    const taken = this.good(volume, []).map(({ spec }) => spec?.nodeID);
    return this.disks.some(
      ({ node, allowed, full }) => allowed && !full && this.isReady(node) && !taken.includes(node),
    );
  }

  /** Whether Longhorn may put two replicas of the volume on one node. */
  mayShareNodes(volume: string): boolean {
    const own = this.volume(volume)?.spec?.replicaSoftAntiAffinity ?? 'ignored';
    return own === 'ignored' ? this.setting('replica-soft-anti-affinity') === 'true' : own === 'enabled';
  }

  isReusable(replica: Replica): boolean {
    return this.isAllowed(replica) && this.shortage(replica) === undefined;
  }

  isAllowed({ spec }: Replica): boolean {
    return !this.disks.some(({ uuid, allowed }) => uuid === spec?.diskID && !allowed);
  }

  /** Percent, if the replica's disk has too little free space. The condition `Schedulable` also counts space that is only promised. */
  shortage({ spec }: Replica): { free: number; needed: number } | undefined {
    const { free } = this.disks.find(({ uuid }) => uuid === spec?.diskID) ?? {};
    const needed = Number(this.setting(MINIMAL_FREE) ?? 25);
    return free !== undefined && free <= needed ? { free, needed } : undefined;
  }

  private setting(name: string): string | undefined {
    return this.objects.settings.find(({ metadata }) => metadata.name === name)?.value;
  }

  private hasDisk({ spec }: Replica): boolean {
    return spec?.diskID === undefined || this.disks.some(({ uuid }) => uuid === spec.diskID);
  }
}

function readyDisks({ metadata, spec, status }: LonghornNode): Disk[] {
  return Object.entries(status?.diskStatus ?? {})
    .filter(([, disk]) => holds({ status: disk }, 'Ready'))
    .map(([name, { diskUUID, storageAvailable = 0, storageMaximum, conditions = [] }]) => ({
      node: metadata.name,
      uuid: diskUUID,
      allowed: spec?.allowScheduling !== false && spec?.disks?.[name]?.allowScheduling !== false,
      free: storageMaximum ? (100 * storageAvailable) / storageMaximum : undefined,
      full: conditions.some(({ type, status: is }) => type === 'Schedulable' && is === 'False'),
    }));
}
