import type { Model } from './model.js';
import { addNode } from './nodes.js';
import { isDiskless, sizeOf, type LinstorNode, type Replica } from './state.js';
import { invalidate } from './sync.js';

/** The machine that a satellite runs on. */
export interface SatelliteHost {
  node: string;
  address: string;
  /** Of the first machine that had its data disks. It changes with the disks. */
  generation: number;
  /** Size of all data disks. */
  dataBytes: number;
}

/** Minimum share of a replica that must sync after its peers were written without it. */
const DIRTY_SHARE = 1 / 64;
const DIRTY_MIN_KIB = 4096;

/**
 * Adds the node, as the Piraeus operator does when the satellite's pod first appears. It is OFFLINE until it answers.
 */
export function register(model: Model, host: SatelliteHost): LinstorNode {
  const known = model.cluster.node(host.node);
  if (known) return known;
  const port = {
    name: 'default-ipv4',
    address: host.address,
    satellite_port: 3366,
    satellite_encryption_type: 'PLAIN',
  };
  return addNode(model, host.node, [port], {});
}

/**
 * Sets the node ONLINE. Replicas whose peers were written meanwhile must sync. On new disks the replicas are recreated
 * empty: they need an UpToDate peer, otherwise their data is lost. An evicted node is not connected until it is
 * restored.
 */
export function connect(model: Model, node: LinstorNode, host: SatelliteHost): void {
  if (node.flags.has('EVICTED')) return;
  model.noteWrites();
  const emptied = node.disks !== undefined && node.disks !== host.generation;
  node.disks = host.generation;
  node.props['NodeUname'] = node.name;
  findPools(model, node, host, emptied);
  for (const replica of model.cluster.replicasOn(node)) {
    if (replica.flags.has('DELETE')) model.forget(replica);
    replica.stalePeers.clear();
    replica.untold = false;
    if (isDiskless(replica)) continue;
    if (emptied) invalidate(replica, sizeOf(replica.definition));
    else if (!node.online) catchUp(replica, node.offlineSince);
  }
  node.online = true;
  model.afterFullSync();
}

/**
 * New disks are empty, so LINSTOR's existing pool has no capacity. But if the node has replicas, we assume that an
 * operator has created the volume group, so that they can sync.
 */
function findPools(model: Model, node: LinstorNode, { dataBytes }: SatelliteHost, emptied: boolean): void {
  node.dataKib = Math.floor(dataBytes / 1024);
  if (emptied) node.hasVolumeGroup = model.cluster.replicasOn(node).some((replica) => !isDiskless(replica));
  for (const pool of node.pools.values())
    if (pool.kind === 'LVM') pool.capacity = node.hasVolumeGroup ? node.dataKib : 0;
}

function catchUp(replica: Replica, since: number): void {
  const { definition } = replica;
  if (!definition.drbd || replica.disk !== 'UpToDate' || definition.lastWrite <= since) return;
  const size = sizeOf(definition);
  invalidate(replica, Math.min(size, Math.max(DIRTY_MIN_KIB, Math.ceil(size * DIRTY_SHARE))), 'Outdated');
}

/** Sets the node OFFLINE. Its replicas' states are unknown, and the controller forgets its migrations. */
export function disconnect(model: Model, node: LinstorNode): void {
  if (!node.online) return;
  model.noteWrites();
  for (const replica of model.cluster.replicasOn(node)) replica.primary = false;
  node.online = false;
  node.offlineSince = model.world.now();
  model.dropMigrations(node);
}
