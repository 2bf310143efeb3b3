import { ZONE } from '../../../clients/topology.js';
import { valueOf } from '../../../runtime/read.js';
import type { StorageSystem, VolumeCopies } from '../../../storage/backend.js';
import { apartFrom, type NodeHost, type NodeHosts, nodesWithCopies } from '../../../storage/hosts.js';
import { leavesService } from '../../../runtime/contract/nodeChange.js';
import { departureIn, copiesStay } from './nodeStorage.js';
import { type NodeChange, wantedDisksOf } from '../../request.js';
import type { ClusterSnapshot } from '../../snapshot.js';
import { GIB } from '../../../runtime/sizes.js';

/** The hosts of the nodes before a run, and after it. */
export interface HostsOfRun {
  before: NodeHosts;
  after: NodeHosts;
}

/**
 * Follows the copies of one storage system through the changes of a run. Our own evacuation prefers another host. A system
 * that rebuilds a copy automatically knows only the zones, so its worst choice is assumed.
 */
export class CopyForecast {
  /** In the order of `before`. A volume that loses no copy still has the same list of `copies`. */
  readonly volumes: VolumeCopies[];
  private readonly hosts: Map<string, NodeHost>;
  private readonly zones: Map<string, string | undefined>;
  /** Bytes, by node, as far as the run has changed them. */
  private readonly free = new Map<string, number>();
  private readonly added: string[] = [];
  private readonly removed: string[] = [];

  constructor(
    private readonly system: StorageSystem,
    before: readonly VolumeCopies[],
    private readonly snapshot: ClusterSnapshot,
    private readonly run: HostsOfRun,
  ) {
    this.volumes = before.map((volume) => ({ ...volume }));
    this.hosts = new Map(run.before);
    const nodes = valueOf(snapshot.kubernetes)?.nodes ?? [];
    this.zones = new Map(nodes.map(({ metadata }) => [metadata.name, metadata.labels?.[ZONE]]));
  }

  follow(change: NodeChange): void {
    const { name, action } = change;
    const next = this.run.after.get(name);
    if (next) this.hosts.set(name, next);
    if (change.zone !== undefined) this.zones.set(name, change.zone);
    if (action === 'add') this.add(change);
    if (action === 'remove') this.removed.push(name);
    if (!leavesService(change)) return;
    const { system, snapshot } = this;
    const { deletes } = departureIn(change, snapshot);
    const isKept = copiesStay(system, change, snapshot);
    const goes = ({ node, place }: VolumeCopies['copies'][number]): boolean =>
      node === name && (action === 'remove' || (system.evacuation ? !isKept : deletes(place)));
    for (const volume of this.volumes.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0))) {
      const gone = volume.copies.find(goes);
      if (!gone) continue;
      volume.copies = volume.copies.filter((copy) => !goes(copy));
      const target = this.nextHolder(volume, name);
      if (target === undefined) continue;
      volume.copies.push({ node: target, place: gone.place });
      this.free.set(name, this.freeOn(name) + (volume.bytes ?? 0));
      this.free.set(target, this.freeOn(target) - (volume.bytes ?? 0));
    }
  }

  private add(change: NodeChange): void {
    const { name, role } = change;
    const [, dataDisk] = wantedDisksOf(change);
    if (!dataDisk && (this.system.evacuation || role !== 'worker')) return;
    this.added.push(name);
    if (dataDisk) this.free.set(name, dataDisk.size * GIB);
  }

  private nextHolder(volume: VolumeCopies, leaving: string): string | undefined {
    const { rebuiltOn, wanted = Infinity, bytes = 0, copiesPerPiece } = volume;
    // Ceph gets a new OSD on the node that returns.
    if (copiesPerPiece !== undefined) return this.removed.includes(leaving) ? undefined : leaving;
    const holders = nodesWithCopies(volume);
    if (!rebuiltOn || holders.length >= wanted) return undefined;
    const open = [...rebuiltOn, ...this.added].filter(
      (node) => !holders.includes(node) && !this.removed.includes(node),
    );
    if (!this.system.evacuation) return this.worstOf(open, holders);
    const fitting = open
      .filter((node) => node !== leaving && this.freeOn(node) >= bytes)
      .sort((a, b) => this.freeOn(b) - this.freeOn(a));
    // Without any place, the evacuation has its own blocker.
    return apartFrom(holders, fitting, this.hosts)[0] ?? fitting[0] ?? leaving;
  }

  private worstOf(open: string[], holders: string[]): string | undefined {
    const taken = holders.map((node) => this.zones.get(node));
    const inOtherZones = open.filter((node) => !taken.includes(this.zones.get(node)));
    const preferred = inOtherZones.length > 0 ? inOtherZones : open;
    const apart = apartFrom(holders, preferred, this.hosts);
    return preferred.find((node) => !apart.includes(node)) ?? preferred[0];
  }

  private freeOn(node: string): number {
    return this.free.get(node) ?? this.system.evacuation?.freeBytes?.(node) ?? Infinity;
  }
}
