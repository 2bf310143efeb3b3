import { holds, type Node } from '../../clients/kubernetesObjects.js';
import { cordonedByUs } from '../../cluster/nodes.js';
import { lookupBy } from '../../runtime/lookup.js';
import { withName } from '../../scheduler/scene.js';
import type { ClusterObjects } from '../../workloads/objects.js';
import {
  isHealthyReplica,
  settingValue,
  volumeOf,
  wasUsed,
  type LonghornObjects,
  type LonghornVolume,
  type Replica,
} from './objects.js';
import { readyDisks, Scheduler, type Disk } from './scheduler.js';

/** With the value 0, Longhorn rebuilds no replica. */
export const REBUILD_LIMIT = 'concurrent-replica-rebuild-per-node-limit';

const byVolume = lookupBy<Replica>(({ spec }) => [spec?.volumeName ?? '']);
const byNode = lookupBy<Replica>(({ spec }) => [spec?.nodeID ?? '']);

/** Where Longhorn's replicas are, which of them count, and which it will rebuild. */
export class Replicas {
  /**
   * Only disks that are Ready. If a node returns with an empty disk, Longhorn reports that the disk is not, but still lists
   * the replicas of unused volumes on it as healthy.
   */
  private readonly disks: Disk[];
  private readonly nodes: Map<string, Node>;
  private readonly scheduler: Scheduler;

  constructor(
    private readonly objects: LonghornObjects,
    cluster: ClusterObjects,
  ) {
    this.disks = objects.nodes.flatMap(readyDisks);
    this.nodes = new Map(cluster.nodes.map((node) => [node.metadata.name, node]));
    this.scheduler = new Scheduler(objects.settings);
  }

  /** Those that have data. */
  on(node: string): Replica[] {
    return byNode(this.objects.replicas, [node]).filter(wasUsed);
  }

  /** The volumes of which the node has a healthy replica. */
  volumesOn(node: string): string[] {
    return [...new Set(this.on(node).filter(isHealthyReplica).map(volumeOf))];
  }

  of(volume: string | undefined): Replica[] {
    return byVolume(this.objects.replicas, [volume ?? '']);
  }

  /** Healthy replicas on nodes and disks that are Ready. */
  good(volume: string | undefined, away: readonly string[]): Replica[] {
    return this.of(volume).filter((replica) => {
      const node = replica.spec?.nodeID ?? '';
      return isHealthyReplica(replica) && this.isReady(node) && !away.includes(node) && this.hasDisk(replica);
    });
  }

  volume(name: string | undefined): LonghornVolume | undefined {
    return withName(this.objects.volumes, name)[0];
  }

  /** Longhorn completes a volume only while it is attached. */
  isAttached(volume: string | undefined): boolean {
    return this.volume(volume)?.status?.state === 'attached';
  }

  isReady(node: string): boolean {
    const found = this.nodes.get(node);
    return found !== undefined && holds(found, 'Ready');
  }

  isCordoned(node: string): boolean {
    return this.nodes.get(node)?.spec?.unschedulable === true;
  }

  isCordonedByOwner(node: string): boolean {
    const found = this.nodes.get(node);
    return found?.spec?.unschedulable === true && !cordonedByUs(found);
  }

  lacksReplicas(volume: string): boolean {
    return this.good(volume, []).length < (this.volume(volume)?.spec?.numberOfReplicas ?? 0);
  }

  /** Whether Longhorn attaches the volume to complete it, although no pod uses it. */
  isRebuiltOffline(volume: string): boolean {
    const own = this.volume(volume)?.spec?.offlineRebuilding;
    return own === 'enabled' || (own !== 'disabled' && this.setting('offline-replica-rebuilding') === 'true');
  }

  /** Without Longhorn's list of nodes, nothing shows where a replica can go. */
  get listsNodes(): boolean {
    return this.objects.nodes.length > 0;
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
      if (!this.nodes.has(nodeID) || good.some(({ spec }) => spec?.nodeID === nodeID)) return false;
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
    return this.roomFor(volume, [], false) > 0;
  }

  /** How many more replicas of the volume Longhorn can place. @param away nodes that get none, and whose own do not count. */
  roomFor(
    name: string,
    away: readonly string[],
    mayShareNodes = this.scheduler.mayShareNodes(this.volume(name)),
  ): number {
    const taken = this.good(name, away).map(({ spec }) => spec?.nodeID ?? '');
    const nodes = this.nodesFor(name).filter((node) => !away.includes(node));
    const byZone = !this.scheduler.mayShareZones(this.volume(name));
    if (mayShareNodes && !byZone) return nodes.length > 0 ? Infinity : 0;
    const domainOf = (node: string): string =>
      byZone ? (this.objects.nodes.find(({ metadata }) => metadata.name === node)?.status?.zone ?? '') : node;
    const used = taken.map(domainOf);
    return new Set(nodes.map(domainOf).filter((domain) => !used.includes(domain))).size;
  }

  /** The nodes with a disk that has or can get a replica of the volume. */
  nodesFor(name: string): string[] {
    const { scheduler } = this;
    const volume = this.volume(name);
    // A replica that is being built has its room already.
    const own = this.of(name).flatMap(({ spec }) => (spec?.failedAt ? [] : (spec?.diskID ?? [])));
    const hasOwn = (disk: Disk): boolean => own.includes(disk.status.diskUUID ?? '') && scheduler.isEnabled(disk);
    const disks = this.disks.filter((disk) => hasOwn(disk) || scheduler.accepts(disk, volume));
    const nodes = new Set(disks.map(({ node }) => node.metadata.name));
    return [...nodes].filter(
      (node) => this.isReady(node) && !(scheduler.avoidsCordonedNodes && this.isCordonedByOwner(node)),
    );
  }

  isReusable(replica: Replica): boolean {
    return this.isAllowed(replica) && this.shortage(replica) === undefined;
  }

  isAllowed(replica: Replica): boolean {
    const disk = this.diskOf(replica);
    return !disk || this.scheduler.isEnabled(disk);
  }

  /** See `Scheduler.shortage`. */
  shortage(replica: Replica): { free: number; needed: number } | undefined {
    const disk = this.diskOf(replica);
    return disk && this.scheduler.shortage(disk);
  }

  setting(name: string): string | undefined {
    return settingValue(this.objects.settings, name);
  }

  private hasDisk(replica: Replica): boolean {
    return replica.spec?.diskID === undefined || this.diskOf(replica) !== undefined;
  }

  private diskOf({ spec }: Replica): Disk | undefined {
    return this.disks.find(({ status }) => status.diskUUID === spec?.diskID);
  }
}
