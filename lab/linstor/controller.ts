import { isSystemDisk, type Machine, type Storage, type World } from '../world/world.js';
import { autoEvict, evictionTime } from './model/evict.js';
import { Model, type NodeEvent } from './model/model.js';
import { connect, disconnect, register, type SatelliteHost } from './model/satellite.js';
import { flagsOf, isDiskless, keyOf, type Cluster, type LinstorNode } from './model/state.js';
import { close, open } from './model/use.js';
import { stateName } from './model/drbd.js';
import { reconcile, unreconciled } from './operator.js';
import { Publisher, type Promotion } from './publisher.js';

/** Receives the controller's events. */
export interface StreamListener {
  node?(event: NodeEvent, node: LinstorNode): void;
  promotion?(promotion: Promotion): void;
}

/** A replica, as `prox-ops lab status` shows it. */
export interface ReplicaSummary {
  resource: string;
  node: string;
  pool: string;
  diskful: boolean;
  state: string;
  inUse: boolean;
  flags: string[];
}

/**
 * The LINSTOR controller of the lab. Runs the model on the lab's clock, connects the satellites of running machines,
 * applies faults, and publishes changes.
 */
export class LinstorController implements Storage {
  readonly model: Model;
  private readonly publisher: Publisher;
  private readonly listeners = new Set<StreamListener>();
  /** Satellites that run or are starting, by node key. */
  private readonly satellites = new Map<string, { host: SatelliteHost; readyAt: number }>();
  private wakeAt = Infinity;
  /** Time of the Piraeus operator's next reconcile; undefined if it has nothing to change. */
  private reconcileAt: number | undefined;
  /** The database that the last `wipe` deleted. */
  private lost: Cluster | undefined;

  constructor(readonly world: World) {
    const { clock, durations, faults } = world;
    const environment = {
      now: () => clock.now(),
      syncPerGib: durations.syncPerGib,
      stuck: () => faults.has('sync-stuck'),
      noCapacity: () => faults.has('evacuation-no-capacity'),
      faultyOn: (node: string) => faults.has('resource-faulty', node),
    };
    this.model = new Model(environment, (event, node) => {
      for (const listener of this.listeners) listener.node?.(event, node);
    });
    this.publisher = new Publisher(this.model, world.events, (promotion) => {
      for (const listener of this.listeners) listener.promotion?.(promotion);
    });
    const stop = faults.onChange(() => this.refresh());
    world.signal.addEventListener('abort', stop, { once: true });
  }

  /**
   * The node is registered at the first call, and ONLINE after `durations.satellite` unless a fault keeps it OFFLINE.
   */
  satelliteUp(machine: Machine): void {
    const { node, address, generation, hardware } = machine;
    const data = hardware.disks.filter((disk) => !isSystemDisk(disk));
    // A data disk that another VM owns comes back with its contents: it counts as the disks of its first machine.
    const disks = (data[0] ? (data[0].content.state.firstMachine ??= generation) : generation) as number;
    const host = { node, address, generation: disks, dataBytes: data.reduce((sum, disk) => sum + disk.bytes, 0) };
    const readyAt = this.world.clock.now() + this.world.durations.satellite;
    this.change(() => {
      // An earlier satellite of this node may not have been reported as down.
      disconnect(this.model, register(this.model, host));
      this.satellites.set(keyOf(node), { host, readyAt });
    });
  }

  satelliteDown(node: string): void {
    this.satellites.delete(keyOf(node));
    const known = this.model.cluster.node(node);
    if (known) this.change(() => disconnect(this.model, known));
  }

  wipe(): void {
    this.lost = this.model.cluster;
    this.change(() => {
      for (const node of this.model.cluster.nodes.values()) disconnect(this.model, node);
      this.model.begin();
    });
  }

  recover(): void {
    const { lost } = this;
    if (lost) this.change(() => this.model.begin(lost));
  }

  setInUse(resource: string, node: string, inUse: boolean): void {
    this.change(() => (inUse ? open : close)(this.model, resource, node));
  }

  /** Runs an operation on the model and publishes the changes. To read the model, `refresh` is enough. */
  change<T>(operation: () => T): T {
    this.refresh();
    try {
      return operation();
    } finally {
      this.refresh();
    }
  }

  /** Updates the model to the current time. */
  refresh(): void {
    const seen = this.world.clock.now();
    this.catchUp();
    this.publisher.publish();
    this.schedule(seen);
  }

  private catchUp(): void {
    this.connectReady();
    this.model.update();
    if (autoEvict(this.model)) this.model.update();
    this.runOperator();
  }

  private runOperator(): void {
    const { clock, durations } = this.world;
    if (unreconciled(this.model).length === 0) {
      this.reconcileAt = undefined;
      return;
    }
    this.reconcileAt ??= clock.now() + durations.reconcile;
    if (clock.now() < this.reconcileAt) return;
    this.reconcileAt = undefined;
    reconcile(this.model);
    this.model.update();
  }

  /** Whether the node's satellite would answer the controller. */
  answers(node: string): boolean {
    const satellite = this.satellites.get(keyOf(node));
    if (satellite === undefined || satellite.readyAt > this.world.clock.now()) return false;
    return !this.world.faults.has('satellite-never-back', satellite.host.node);
  }

  /** Connects satellites that answer and whose node is still registered. */
  private connectReady(): void {
    for (const [key, { host }] of this.satellites) {
      const node = this.model.cluster.nodes.get(key);
      if (!node || node.online || !this.answers(node.name)) continue;
      const isNew = node.disks === undefined;
      connect(this.model, node, host);
      // The operator has just registered the node, and creates its pool at the same time.
      if (isNew) reconcile(this.model);
    }
  }

  /** Schedules the next refresh. Changes that came due since `seen`, while the model was updated, are included. */
  private schedule(seen: number): void {
    const evictions = [...this.model.cluster.nodes.values()].map((node) => evictionTime(this.model, node));
    const starts = [...this.satellites.values()].map((satellite) => satellite.readyAt);
    const moments = [this.reconcileAt, this.model.nextWake(), ...evictions, ...starts];
    const next = Math.min(Infinity, ...moments.filter((at) => at !== undefined && at > seen).map(Number));
    if (next >= this.wakeAt || this.world.signal.aborted) return;
    this.wakeAt = next;
    void this.sleep(Math.max(0, next - this.world.clock.now())).then((awake) => {
      if (this.wakeAt === next) this.wakeAt = Infinity;
      if (awake) this.refresh();
    });
  }

  /** False if the lab stops meanwhile. */
  private async sleep(ms: number): Promise<boolean> {
    try {
      await this.world.clock.delay(ms, this.world.signal);
      return !this.world.signal.aborted;
    } catch (error) {
      if (this.world.signal.aborted) return false;
      throw error;
    }
  }

  /** @returns a function that stops listening. */
  listen(listener: StreamListener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** All current promotions, for clients that ask the promotion stream for them. */
  promotions(): Promotion[] {
    return this.publisher.currentPromotions();
  }

  /** All replicas, for `prox-ops lab status`. */
  summary(): ReplicaSummary[] {
    this.refresh();
    return this.model.cluster.replicas().map((replica) => ({
      resource: replica.definition.name,
      node: replica.node.name,
      pool: replica.pool.name,
      diskful: !isDiskless(replica),
      state: stateName(replica),
      inUse: replica.primary,
      flags: flagsOf(replica),
    }));
  }
}
