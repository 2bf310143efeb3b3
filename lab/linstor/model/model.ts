import { canWrite, connected, isFaulty, isRunning, isUpToDate, mayPromote, peersOf } from './drbd.js';
import { ErrorReports } from './error-reports.js';
import { Replies, type Context } from './replies.js';
import { Cluster, isDiskless, keyOf, type LinstorNode, type Migration, type Replica } from './state.js';
import { updateTieBreaker } from './tie-breaker.js';
import { completeSync, reconcileSync, syncEnd } from './sync.js';
import type { ModelEnvironment, ReplicaStore } from './store.js';

/** Node events of the controller's event stream. */
export type NodeEvent = 'node-create' | 'node-delete' | 'node-evacuate' | 'node-evicted' | 'node-restored';

/**
 * State of the controller and its satellites. After each operation and when time has passed, `update` applies the
 * consequences. It has no timers and no HTTP.
 */
export class Model implements ReplicaStore {
  cluster = new Cluster();
  readonly reports: ErrorReports;
  /** Nodes whose workloads have opened a resource, by resource key, in the order of opening. */
  readonly openedOn = new Map<string, Set<string>>();

  constructor(
    readonly world: ModelEnvironment,
    private readonly onNodeEvent: (event: NodeEvent, node: LinstorNode) => void,
  ) {
    this.reports = new ErrorReports(() => world.now());
  }

  replies(context?: Context): Replies {
    return new Replies(() => this.world.now(), context);
  }

  /** Starts with an empty database, or with an existing one. */
  begin(database = new Cluster()): void {
    this.cluster = database;
    this.openedOn.clear();
  }

  announce(event: NodeEvent, node: LinstorNode): void {
    this.onNodeEvent(event, node);
  }

  /** Applies the consequences of the last operation and of the time that has passed. */
  update(): void {
    this.noteWrites();
    this.applyFaults();
    this.promote();
    for (;;) {
      for (const replica of this.cluster.replicas()) reconcileSync(replica, this.world);
      if (!this.finishSyncs() && !this.finishMigrations()) return;
    }
  }

  /** Time of the next change that needs no request, in milliseconds since the epoch. */
  nextWake(): number | undefined {
    const ends = this.cluster.replicas().map((replica) => syncEnd(replica, this.world.syncPerGib));
    const known = ends.filter((end) => end !== undefined);
    return known.length === 0 ? undefined : Math.min(...known);
  }

  /** What is open counts as written until now, so replicas that were offline meanwhile must sync. */
  noteWrites(): void {
    for (const replica of this.cluster.replicas())
      if (replica.primary && canWrite(replica)) replica.definition.lastWrite = this.world.now();
  }

  private finishSyncs(): boolean {
    const now = this.world.now();
    const done = this.cluster.replicas().filter((replica) => {
      const end = syncEnd(replica, this.world.syncPerGib);
      return end !== undefined && end <= now;
    });
    for (const replica of done) completeSync(replica);
    return done.length > 0;
  }

  /** Deletes old replicas once their successor is UpToDate and they are not in use, whatever their flags. */
  private finishMigrations(): boolean {
    const ready = this.cluster.migrations.filter((migration) => this.isReady(migration));
    if (ready.length === 0) return false;
    this.cluster.migrations = this.cluster.migrations.filter((migration) => !ready.includes(migration));
    for (const migration of ready) this.finishMigration(migration);
    return true;
  }

  private isReady(migration: Migration): boolean {
    return isUpToDate(migration.to) && isRunning(migration.from) && !migration.from.primary;
  }

  private finishMigration({ from, to }: Migration): void {
    delete to.props['MigrateFrom'];
    this.forget(from);
    updateTieBreaker(this, this.replies(), from.definition);
  }

  /** Removes a replica. Migrations from or to it end. */
  forget(replica: Replica): void {
    for (const peer of peersOf(replica)) if (connected(peer, replica)) peer.stalePeers.add(replica.node.name);
    replica.definition.replicas.delete(keyOf(replica.node.name));
    this.cluster.migrations = this.cluster.migrations.filter(({ from, to }) => from !== replica && to !== replica);
  }

  /** Whenever a satellite connects, the controller looks at the tie breakers of all resources. */
  afterFullSync(): void {
    for (const definition of this.cluster.definitions.values()) updateTieBreaker(this, this.replies(), definition);
  }

  /** When a satellite disconnects, the controller forgets its migrations for good. */
  dropMigrations(node: LinstorNode): void {
    this.cluster.migrations = this.cluster.migrations.filter(({ from, to }) => from.node !== node && to.node !== node);
  }

  /** At most one replica per resource is Primary: the first that opened it and can have it. */
  private promote(): void {
    for (const replica of this.cluster.replicas()) {
      const wanted = this.openedOn.get(keyOf(replica.definition.name))?.has(keyOf(replica.node.name)) ?? false;
      if (!wanted || !isRunning(replica)) replica.primary = false;
    }
    for (const [resource, nodes] of this.openedOn) {
      const definition = this.cluster.definitions.get(resource);
      if (definition === undefined || [...definition.replicas.values()].some((replica) => replica.primary)) continue;
      const candidates = [...nodes].map((node) => definition.replicas.get(node));
      const next = candidates.find((replica) => replica !== undefined && this.canOpen(replica));
      if (next) next.primary = true;
    }
  }

  private canOpen(replica: Replica): boolean {
    return replica.definition.drbd ? mayPromote(replica) : replica.node.online;
  }

  /** resource-faulty breaks the first diskful replica of its node until the fault is lifted. */
  private applyFaults(): void {
    for (const node of this.cluster.nodes.values()) {
      const replicas = this.cluster.replicasOn(node).filter((replica) => replica.definition.drbd);
      const faulty = this.world.faultyOn(node.name);
      if (!faulty) for (const replica of replicas) replica.broken = false;
      if (!faulty || replicas.some((replica) => replica.broken)) continue;
      const first = replicas.find((replica) => !isDiskless(replica));
      if (first) first.broken = true;
    }
  }

  /** The resources that `resource list --faulty` would show, sorted by name. */
  faultyResources(): string[] {
    const faulty = this.cluster.replicas().filter(isFaulty);
    return [...new Set(faulty.map((replica) => replica.definition.name))].sort();
  }
}
