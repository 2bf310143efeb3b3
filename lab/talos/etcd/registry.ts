import type { World } from '../../world/world.js';
import { EtcdCluster, type Member, type Peer } from './cluster.js';

/**
 * The current etcd cluster of each Talos cluster. An etcd cluster exists until the last data directory is deleted.
 * Until then, members stay listed, even when their machines no longer exist. It returns if a disk from a backup has its data.
 */
export class EtcdRegistry {
  private readonly current = new Map<string, { cluster: EtcdCluster; data: Set<string> }>();
  private readonly ended = new Map<string, EtcdCluster>();
  private readonly listeners = new Set<() => void>();
  private readonly endListeners = new Set<() => void>();
  private readonly returnListeners = new Set<() => void>();

  constructor(private readonly world: World) {}

  /** The etcd cluster of a Talos cluster. */
  of(talosCluster: string): EtcdCluster | undefined {
    return this.current.get(talosCluster)?.cluster;
  }

  /** The cluster with this id; undefined when it no longer exists. */
  byId(id: string): EtcdCluster | undefined {
    return this.all().find((cluster) => cluster.id === id);
  }

  all(): EtcdCluster[] {
    return [...this.current.values()].map(({ cluster }) => cluster);
  }

  bootstrap(talosCluster: string, peer: Peer): { cluster: EtcdCluster; member: Member } {
    const cluster = new EtcdCluster(this.world.events, this.world.clock);
    cluster.onChange(() => this.notify());
    this.current.set(talosCluster, { cluster, data: new Set() });
    this.ended.delete(talosCluster);
    const member = cluster.bootstrap(peer);
    return { cluster, member };
  }

  /** A member's data was written to a disk. */
  dataCreated(cluster: string, member: string): void {
    this.entry(cluster)?.[1].data.add(member);
  }

  /** A machine has booted with this data, perhaps from a backup. The lab has one Kubernetes, so a later bootstrap wins. */
  dataFound(talosCluster: string, { cluster: id, member }: { cluster: string; member: string }): void {
    const cluster = this.ended.get(talosCluster);
    if (cluster?.id === id) {
      this.ended.delete(talosCluster);
      this.current.set(talosCluster, { cluster, data: new Set() });
      for (const listener of this.returnListeners) listener();
    }
    if (this.byId(id)?.member(member)) this.dataCreated(id, member);
  }

  /** A member's data was deleted. */
  dataDeleted(cluster: string, member: string): void {
    const entry = this.entry(cluster);
    if (!entry) return;
    const [talosCluster, { cluster: ended, data }] = entry;
    data.delete(member);
    if (data.size > 0) return;
    this.current.delete(talosCluster);
    this.ended.set(talosCluster, ended);
    this.notify();
    for (const listener of this.endListeners) listener();
  }

  /** Calls `listener` after every change of any cluster. @returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Calls `listener` when the last data of a cluster was deleted. */
  onEnd(listener: () => void): void {
    this.endListeners.add(listener);
  }

  /** Calls `listener` when a cluster that has ended starts again from a backup. */
  onReturn(listener: () => void): void {
    this.returnListeners.add(listener);
  }

  private entry(id: string): [string, { cluster: EtcdCluster; data: Set<string> }] | undefined {
    return [...this.current].find(([, { cluster }]) => cluster.id === id);
  }

  private notify(): void {
    for (const listener of [...this.listeners]) listener();
  }
}
