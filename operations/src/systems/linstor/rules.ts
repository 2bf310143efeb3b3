import { countBy } from 'es-toolkit/array/countBy';
import { sumBy } from 'es-toolkit/math/sumBy';
import type { LinstorLayer, LinstorNode, LinstorResource, LinstorSnapshot, LinstorVolume } from './client/types.js';
import { OFFLINE_SATELLITE } from '../../runtime/findings/runbooks.js';
import { KIB } from '../../runtime/sizes.js';

/** LINSTOR's names are case-insensitive, and some of its properties have them in capitals. */
export function sameName(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

export function isAmongNames(name: string, names: readonly string[]): boolean {
  return names.some((other) => sameName(other, name));
}

export function findNamed<T extends { name: string }>(all: readonly T[], name: string): T | undefined {
  return all.find((one) => sameName(one.name, name));
}

/** Flags of a node that is leaving, or that LINSTOR has given up. */
export const LEAVING = ['EVACUATE', 'EVICTED', 'DELETE'];
const GOOD_DISK_STATES = new Set(['UpToDate', 'Created', 'Attached']);
export const DELETING = ['DELETE', 'DRBD_DELETE'];
/** States of a running synchronisation. `Established` means that it is finished. */
const MOVING = /Sync|WFBitMap|Ahead|Behind/;

export function hasFlag(object: { flags?: string[] }, ...flags: string[]): boolean {
  return object.flags?.some((flag) => flags.includes(flag)) ?? false;
}

/** Whether it holds data. Diskless clients and tie breakers do not. */
export function isDiskful(resource: LinstorResource): boolean {
  return !hasFlag(resource, 'DISKLESS', 'DRBD_DISKLESS', 'TIE_BREAKER');
}

/** Also the diskless ones. */
export function resourcesOn(resources: LinstorResource[], node: string): LinstorResource[] {
  return resources.filter((replica) => sameName(replica.node_name, node));
}

export function diskfulOn(resources: LinstorResource[], node: string): LinstorResource[] {
  return resourcesOn(resources, node).filter(isDiskful);
}

export function diskfulOf(resources: LinstorResource[], resource: string): LinstorResource[] {
  return resources.filter((replica) => sameName(replica.name, resource) && isDiskful(replica));
}

/** The other replicas of its resource, also diskless ones. */
export function peersOf(resources: LinstorResource[], { name, node_name: node }: LinstorResource): LinstorResource[] {
  return resources.filter((other) => sameName(other.name, name) && !sameName(other.node_name, node));
}

export function isUpToDate(resource: LinstorResource): boolean {
  const volumes = resource.volumes ?? [];
  return volumes.length > 0 && volumes.every((volume) => volume.state?.disk_state === 'UpToDate');
}

/** Whether DRBD replicates it. There may be a cache above DRBD, and encryption below it. */
export function isDrbd(resource: LinstorResource): boolean {
  return drbdLayer(resource.layer_object) !== undefined;
}

/** Since LINSTOR 1.34, a diskless peer may be only a client, which does not count for DRBD's quorum. */
export function hasVote(resource: LinstorResource): boolean {
  return isDiskful(resource) || drbdLayer(resource.layer_object)?.drbd?.flags?.includes('CLIENT') !== true;
}

function drbdLayer(layer: LinstorLayer | undefined): LinstorLayer | undefined {
  if (layer === undefined || layer.type === 'DRBD' || layer.drbd !== undefined) return layer;
  return layer.children?.map(drbdLayer).find((found) => found !== undefined);
}

/**
 * Whether a replica has its data. Only DRBD reports a disk state. Without DRBD, nothing is synchronised, so it is
 * enough that the satellite reports the volume.
 */
export function replicaHasData(resource: LinstorResource): boolean {
  if (isDrbd(resource)) return isUpToDate(resource);
  return resource.state !== undefined && (resource.volumes ?? []).length > 0;
}

/** Replicas on a node that hold data in one of the guarded pools. */
export function guardedReplicas(resources: LinstorResource[], node: string, pools: string[]): LinstorResource[] {
  return diskfulOn(resources, node).filter(({ volumes }) =>
    volumes?.some((one) => isAmongNames(one.storage_pool_name, pools)),
  );
}

/** Replicas that must move before their node is deleted: all replicas in guarded pools, and last copies in any pool. */
export function replicasToMove(
  { nodes, resources }: { nodes: LinstorNode[]; resources: LinstorResource[] },
  node: string,
  pools: string[],
): LinstorResource[] {
  const guarded = guardedReplicas(resources, node, pools);
  const last = lastCopies(nodes, resources, node);
  return diskfulOn(resources, node).filter((replica) => guarded.includes(replica) || last.includes(replica.name));
}

/**
 * Everything that `linstor resource list --faulty` would show, as text. An offline satellite reports no states. These
 * replicas count as faulty, too. @param away nodes that are expected to be offline: their replicas do not count.
 */
export function faults(resources: LinstorResource[], away: readonly string[] = []): string[] {
  return resources
    .filter(({ node_name: node }) => !isAmongNames(node, away))
    .flatMap((one) => withStates(one, [...flagFaults(one), ...connectionFaults(one, away), ...volumeFaults(one)]));
}

function withStates({ name, node_name: node }: LinstorResource, states: string[]): string[] {
  return states.length > 0 ? [`${name} on ${node}: ${[...new Set(states)].join(', ')}`] : [];
}

function flagFaults(resource: LinstorResource): string[] {
  const why = deletions(resource);
  if (hasFlag(resource, 'INACTIVE')) why.push('INACTIVE');
  if (resource.state === undefined) why.push('unknown, because its satellite does not report');
  return why;
}

function connectionsOf(resource: LinstorResource): [string, { connected?: boolean; message?: string }][] {
  return Object.entries(drbdLayer(resource.layer_object)?.drbd?.connections ?? {});
}

function connectionFaults(resource: LinstorResource, away: readonly string[]): string[] {
  return connectionsOf(resource)
    .filter(([peer, { connected }]) => connected !== true && !isAmongNames(peer, away))
    .map(([peer, { message }]) => `${message ?? 'no connection'} to ${peer}`);
}

function volumeFaults(resource: LinstorResource): string[] {
  const skipped = resource.effective_props?.['DrbdOptions/SkipDisk']?.value ?? resource.props?.['DrbdOptions/SkipDisk'];
  const why = skipped?.toLowerCase() === 'true' ? ['its disk is skipped (SkipDisk)'] : [];
  // Then the satellite is offline, which flagFaults already reports.
  if (resource.state === undefined) return why;
  return [...why, ...(resource.volumes ?? []).flatMap((volume) => diskFault(resource, volume))];
}

function diskFault(resource: LinstorResource, { state }: LinstorVolume): string[] {
  const disk = state?.disk_state;
  if (disk === undefined) return isDrbd(resource) ? ['no disk state'] : [];
  if (disk === 'Diskless') return isDiskful(resource) ? ['Diskless'] : [];
  return GOOD_DISK_STATES.has(disk) ? [] : [disk];
}

/** Replicas that are still connecting, synchronising or being deleted. @param away as in `faults`. */
export function unsettled(resources: LinstorResource[], away: readonly string[] = []): string[] {
  return resources.flatMap((one) =>
    withStates(one, [...deletions(one), ...pendingConnections(one, away), ...runningSyncs(one)]),
  );
}

function deletions(resource: LinstorResource): string[] {
  return hasFlag(resource, ...DELETING) ? ['DELETING'] : [];
}

/** Connections of a replica that are being opened or closed. */
export function pendingConnections(resource: LinstorResource, away: readonly string[] = []): string[] {
  return connectionsOf(resource)
    .filter(([peer]) => !isAmongNames(peer, away))
    .filter(([, { message = '' }]) => ['Connecting', 'Unconnected', 'Disconnecting', 'TearDown'].includes(message))
    .map(([peer, { message }]) => `${message} to ${peer}`);
}

/** Running synchronisations, as the replica itself or one of its peers reports them. */
export function runningSyncs(resource: LinstorResource): string[] {
  return (resource.volumes ?? []).flatMap(({ state }) => [
    // A replica that receives data reports e.g. SyncTarget(32.91%) as its disk state.
    ...(MOVING.test(state?.disk_state ?? '') ? [state?.disk_state ?? ''] : []),
    ...Object.entries(state?.replication_states ?? {})
      .filter(([, { replication_state }]) => MOVING.test(replication_state))
      .map(([peer, { replication_state }]) => `${replication_state} with ${peer}`),
  ]);
}

/** The progress of a replica that receives data, from 0 to 1; undefined if it receives none. */
export function receivedShare(resource: LinstorResource): number | undefined {
  const shares = (resource.volumes ?? []).flatMap(({ state }) => {
    const percent = /^\w*Sync\w*\(([\d.]+)%\)/.exec(state?.disk_state ?? '')?.[1];
    return percent === undefined ? [] : [Number(percent) / 100];
  });
  return shares.length > 0 ? Math.min(...shares) : undefined;
}

/** For each resource with replicas that are not UpToDate: how many they are, less what they have received. */
export function leftToSync(resources: LinstorResource[]): Record<string, number> {
  const left: Record<string, number> = {};
  for (const replica of resources.filter((one) => isDiskful(one) && isDrbd(one) && !isUpToDate(one)))
    left[`LINSTOR ${replica.name}`] = (left[`LINSTOR ${replica.name}`] ?? 0) + 1 - (receivedShare(replica) ?? 0);
  return left;
}

/** The size of a replica in bytes. */
export function sizeOf(resource: LinstorResource): number {
  return sumBy(resource.volumes ?? [], volumeKib) * KIB;
}

/** The allocated size; for thick volumes, that is the full size. Some kinds report it only in their layers. */
function volumeKib(volume: LinstorVolume): number {
  const layers = (volume.layer_data_list ?? []).map(({ data }) =>
    Math.max(data?.allocated_size_kib ?? 0, data?.usable_size_kib ?? 0),
  );
  return (volume.allocated_size_kib ?? 0) > 0 ? (volume.allocated_size_kib ?? 0) : Math.max(0, ...layers);
}

/** Number of diskful replicas by resource. */
export function placeCounts(resources: LinstorResource[]): Record<string, number> {
  return countBy(resources.filter(isDiskful), ({ name }) => name);
}

/**
 * Resources that would lose their last good copy with a node: no other replica is UpToDate on an online satellite.
 * Resources without DRBD report no state, so their other copies do not count.
 */
export function lastCopies(nodes: LinstorNode[], resources: LinstorResource[], node: string): string[] {
  const isGood = (other: LinstorResource): boolean =>
    isDiskful(other) && isUpToDate(other) && isOnline(nodes, other.node_name);
  return diskfulOn(resources, node)
    .filter((replica) => !peersOf(resources, replica).some(isGood))
    .map(({ name }) => name);
}

export interface Satellites {
  nodes: LinstorNode[];
  resources: LinstorResource[];
  snapshots: LinstorSnapshot[];
}

/**
 * Whether LINSTOR lists a satellite that is not online and has neither a resource nor a snapshot. No data depends on it. Piraeus
 * leaves such satellites behind when it takes its pods off a node.
 */
export function isLeftover({ nodes, resources, snapshots }: Satellites, name: string): boolean {
  const node = findNamed(nodes, name);
  if (!node || !isSatelliteType(node.type) || node.connection_status === 'ONLINE') return false;
  const held = [...resources, ...snapshots.flatMap((snapshot) => snapshot.snapshots ?? [])];
  return !held.some(({ node_name: holder }) => sameName(holder, name));
}

/** Satellites that are not online or have flags, each as text. Leftovers and the nodes in `away` are ignored. */
export function nodeFaults(view: Satellites, away: readonly string[] = []): string[] {
  return view.nodes
    .filter(({ name, type }) => !isAmongNames(name, away) && isSatelliteType(type) && !isLeftover(view, name))
    .flatMap((node) => {
      const flags = (node.flags ?? []).filter((flag) => LEAVING.includes(flag));
      const why = [...(node.connection_status === 'ONLINE' ? [] : [node.connection_status]), ...flags];
      // `linstor node lost` would forget replicas that return on a kept data disk: never suggest it without the runbook.
      const runbook = node.connection_status === 'OFFLINE' ? ` (see ${OFFLINE_SATELLITE})` : '';
      return why.length > 0 ? [`satellite ${node.name}: ${why.join(', ')}${runbook}`] : [];
    });
}

/** LINSTOR places nothing new on a node when this is False, not even a tie breaker. */
export const TARGET = 'AutoplaceTarget';

/** Whether LINSTOR may place something new on the node. */
export function isOpen(node: LinstorNode): boolean {
  return isSatelliteType(node.type) && isInService(node) && node.props?.[TARGET]?.toLowerCase() !== 'false';
}

export function isInService(node: LinstorNode): boolean {
  return node.connection_status === 'ONLINE' && !hasFlag(node, ...LEAVING);
}

export function isOnline(nodes: LinstorNode[], name: string): boolean {
  return findNamed(nodes, name)?.connection_status === 'ONLINE';
}

export function isSatelliteType(type: string): boolean {
  return ['SATELLITE', 'COMBINED'].includes(type.toUpperCase());
}
