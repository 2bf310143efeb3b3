import { fail } from 'node:assert/strict';
import { addDefinition, addVolume } from '../../../lab/linstor/model/definitions.js';
import { lvmSizeOf } from '../../../lab/linstor/model/drbd.js';
import { createGroup } from '../../../lab/linstor/model/groups.js';
import { freeSpace } from '../../../lab/linstor/model/placement.js';
import { addDevicePool } from '../../../lab/linstor/model/pools.js';
import { addReplica } from '../../../lab/linstor/model/replicas.js';
import { register } from '../../../lab/linstor/model/satellite.js';
import { DISKLESS_POOL, keyOf, NODE_POOL } from '../../../lab/linstor/model/state.js';
import type { LinstorNode, NodeFlag, Props, ReplicaFlag, StoragePool } from '../../../lab/linstor/model/state.js';
import { completeSync } from '../../../lab/linstor/model/sync.js';
import type { LinstorResource } from '../../../operations/src/systems/linstor/client/types';
import type { LinstorWorld } from '../../simulation/world/linstor';

const KIB_PER_GIB = 2 ** 20;
export const POOL = NODE_POOL;

/** What the controller reports of a replica, in place of its true state. `disk` is the state of its volume. */
export type Reported = { [K in keyof LinstorResource]?: LinstorResource[K] | undefined } & { disk?: string };

export interface ReplicaOptions extends Reported {
  flags?: ReplicaFlag[];
  pool?: string;
  /** False: the resource has only the STORAGE layer. */
  drbd?: boolean;
  inUse?: boolean;
}

/** Sets up the simulation's LINSTOR. Unlike its controller, it puts replicas anywhere, and adds no tie breaker. */
export class LinstorCluster {
  readonly model: LinstorWorld['model'];
  /** By `RESOURCE NODE`. */
  protected readonly reported = new Map<string, Reported>();

  constructor(readonly simulated: LinstorWorld) {
    this.model = simulated.model;
    this.model.world.syncPerGib = 1_000;
    // Otherwise a test could not know who has removed a flag.
    simulated.operatorDelay = Infinity;
    createGroup(this.model, { name: 'replicated', select_filter: { place_count: 2, storage_pool: POOL } });
    this.properties['NetCom/SslConnector/KeyPasswd'] = 'secret';
  }

  /** Of the controller. */
  get properties(): Props {
    return this.model.cluster.props;
  }

  set placeCount(count: number) {
    this.model.cluster.group('replicated')!.filter.place_count = count;
  }

  /** The Piraeus operator removes flags and creates missing pools, a minute later. */
  startOperator(): void {
    this.simulated.operatorDelay = 60_000;
  }

  satellite(name: string, status = 'ONLINE'): Satellite {
    const host = { node: name, address: '', generation: 0, dataBytes: 100 * 2 ** 30 };
    if (status === 'ONLINE') this.simulated.satelliteUp(host);
    else register(this.model, host);
    return this.find(name);
  }

  find(name: string): Satellite {
    return new Satellite(this.simulated, this.model.cluster.node(name) ?? fail(`no LINSTOR node ${name}`));
  }

  /** LINSTOR does not list the node. */
  unregister(name: string): void {
    this.simulated.satelliteDown(name);
    void this.simulated.client.lose(name);
  }

  /** Adds an UpToDate replica. Its pool grows, so that the free space stays the same. */
  replica(name: string, nodeName: string, gib = 1, options: ReplicaOptions = {}): void {
    const { flags = [], pool: poolName = POOL, drbd = true, inUse = false, ...reported } = options;
    const { model } = this;
    if (!model.cluster.definition(name)) {
      const added = addDefinition(model, name, model.cluster.group('replicated')!, drbd ? ['DRBD'] : []);
      addVolume(model, added, gib * KIB_PER_GIB);
    }
    const definition = model.cluster.definition(name)!;
    const { node } = this.find(nodeName);
    const isDiskless = flags.includes('DISKLESS');
    const pool = this.pool(nodeName, isDiskless ? DISKLESS_POOL : poolName);
    const replica = addReplica(model, definition, { node, pool }, flags);
    if (!isDiskless) {
      completeSync(replica);
      pool.capacity += lvmSizeOf(definition);
    }
    if (inUse) this.simulated.use(name, nodeName, true);
    this.report(name, nodeName, reported);
  }

  report(name: string, node: string, reported: Reported): void {
    this.reported.set(`${name} ${node}`, reported);
  }

  /** The replica is lost. */
  forget(name: string, node: string): void {
    this.model.forget(this.model.cluster.replica(name, node) ?? fail(`no replica of ${name} on ${node}`));
  }

  /** The resources that have a replica on the node. */
  on(node: string): string[] {
    return this.model.cluster.replicas().flatMap((one) => (one.node.name === node ? one.definition.name : []));
  }

  /** The nodes that have a disk of the resource. */
  holders(name: string): string[] {
    const replicas = [...(this.model.cluster.definition(name)?.replicas.values() ?? [])];
    return replicas.flatMap(({ node, flags }) => (flags.has('DISKLESS') ? [] : node.name));
  }

  /** Creates the pool if the node lacks it. */
  pool(nodeName: string, name = POOL): StoragePool {
    const { node } = this.find(nodeName);
    if (!node.pools.has(keyOf(name))) addDevicePool(node, name, name);
    return node.pools.get(keyOf(name))!;
  }

  setFree(node: string, kib: number): void {
    const pool = this.pool(node);
    pool.capacity += kib - freeSpace(this.model, this.find(node).node, pool);
  }

  /** The node has new disks, so its pool has no capacity. */
  blankDisks(node: string): void {
    this.find(node).node.hasVolumeGroup = false;
    this.pool(node).capacity = 0;
  }
}

/** A node of the model, with the names of LINSTOR's API. */
class Satellite {
  constructor(
    private readonly simulated: LinstorWorld,
    readonly node: LinstorNode,
  ) {}

  set connection_status(status: string) {
    const { name, disks = 0, dataKib } = this.node;
    if (status !== 'ONLINE') this.simulated.satelliteDown(name);
    else this.simulated.satelliteUp({ node: name, address: '', generation: disks, dataBytes: dataKib * 1024 });
  }

  get flags(): NodeFlag[] {
    return [...this.node.flags];
  }

  set flags(flags: NodeFlag[]) {
    this.node.flags = new Set(flags);
  }

  get props(): Props {
    return this.node.props;
  }
}
