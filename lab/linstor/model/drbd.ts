import { isDiskless, sizeOf, sorted, type Definition, type Replica } from './state.js';

const EXTENT_KIB = 4096;
const PEER_SLOTS = 7;

/** Size of a volume including DRBD's metadata (superblock, activity log, one bitmap per peer slot), in KiB. */
export function drbdSize(volumeKib: number): number {
  const bitmapBytes = (Math.ceil(volumeKib / 4 / 64) * 64) / 8;
  return volumeKib + 36 + Math.ceil((bitmapBytes * PEER_SLOTS) / 4096) * 4;
}

/** Space that a volume uses in an LVM pool, which allocates whole extents, in KiB. */
export function lvmSize(definition: Definition, volumeKib: number): number {
  const needed = definition.drbd ? drbdSize(volumeKib) : volumeKib;
  return Math.ceil(needed / EXTENT_KIB) * EXTENT_KIB;
}

/** Space that one diskful replica uses in an LVM pool, in KiB. */
export function lvmSizeOf(definition: Definition): number {
  return definition.volumes.reduce((sum, volume) => sum + lvmSize(definition, volume.size), 0);
}

export function peersOf(replica: Replica): Replica[] {
  return sorted(replica.definition.replicas).filter((peer) => peer !== replica);
}

/** Whether DRBD runs: the satellite is online and the replica is not disabled by an eviction. */
export function isRunning(replica: Replica): boolean {
  return replica.node.online && !replica.flags.has('INACTIVE') && replica.untold !== true;
}

export function connected(a: Replica, b: Replica): boolean {
  return isRunning(a) && isRunning(b) && !a.broken && !b.broken;
}

/** Whether the controller lists the replica as UpToDate. */
export function isUpToDate(replica: Replica): boolean {
  return isRunning(replica) && replica.disk === 'UpToDate' && !replica.broken;
}

/** KiB that are not yet synchronised at `now`. */
export function missingAt(replica: Replica, now: number, syncPerGib: number): number {
  const from = replica.sync?.from;
  if (from === undefined) return replica.missing;
  if (syncPerGib <= 0) return 0;
  const brought = ((now - from) / syncPerGib) * 1024 * 1024;
  return Math.max(0, replica.missing - brought);
}

/**
 * Percentage with two decimals, as drbdsetup reports it: of the whole device, so it starts high if only changes are
 * copied. It never shows 100 while the sync runs.
 */
export function donePercentage(replica: Replica, now: number, syncPerGib: number): number {
  const size = sizeOf(replica.definition);
  if (size === 0) return 0;
  const done = Math.max(0, size - missingAt(replica, now, syncPerGib)) / size;
  // Rounding first: a binary fraction may be slightly below the hundredth that was reached.
  return Math.min(99.99, Math.floor(Number((done * 10_000).toFixed(3))) / 100);
}

/** The state without the percentage, which changes all the time. */
export function stateName(replica: Replica): string {
  if (!isRunning(replica)) return 'Unknown';
  if (!replica.definition.drbd) return replica.disk === 'Inconsistent' ? 'Failed' : 'Created';
  if (isDiskless(replica)) return 'Diskless';
  if (replica.broken) return 'Inconsistent';
  return replica.sync ? 'SyncTarget' : replica.disk;
}

/** disk_state as the controller reports it, for example SyncTarget(32.91%). */
export function diskState(replica: Replica, now: number, syncPerGib: number): string {
  const state = stateName(replica);
  return state === 'SyncTarget' ? `SyncTarget(${donePercentage(replica, now, syncPerGib).toFixed(2)}%)` : state;
}

/**
 * Whether `resource list --faulty` would list the replica: a lost DRBD connection, a state that the client colours, a
 * missing state, or INACTIVE. A running sync counts, too. Source: linstor-client rsc_cmds.py, vlm_cmds.py.
 */
export function isFaulty(replica: Replica): boolean {
  if (!replica.definition.drbd) return false;
  if (!isRunning(replica) || replica.flags.has('DELETE')) return true;
  if (peersOf(replica).some((peer) => !peer.flags.has('INACTIVE') && !connected(replica, peer))) return true;
  return !['UpToDate', 'Diskless'].includes(stateName(replica));
}

/** Whether the replica could become Primary now: its data is available, it has quorum, and no other one is Primary. */
export function mayPromote(replica: Replica): boolean {
  return canWrite(replica) && ![replica, ...connectedPeers(replica)].some(({ primary }) => primary);
}

/** Without a connected UpToDate disk and quorum, DRBD suspends or fails all I/O, also that of a Primary. */
export function canWrite(replica: Replica): boolean {
  if (!isRunning(replica) || replica.broken) return false;
  const others = connectedPeers(replica);
  return [replica, ...others].some(isUpToDate) && hasQuorum(replica, others.length);
}

function connectedPeers(replica: Replica): Replica[] {
  return peersOf(replica).filter((peer) => connected(replica, peer));
}

/** Whether a majority of all replicas is connected, if the definition requires it. */
function hasQuorum(replica: Replica, others: number): boolean {
  if (replica.definition.props['DrbdOptions/Resource/quorum'] !== 'majority') return true;
  return (others + 1) * 2 > replica.definition.replicas.size;
}
