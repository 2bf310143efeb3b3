import type { LinstorSnapshot } from './client/types.js';
import type { LinstorView } from './placement.js';
import { findNamed, hasFlag, isAmongNames, isDiskful, isOnline, isOpen, sameName } from './rules.js';

/** The REST version of LINSTOR 1.33, the first release that copies a snapshot within its cluster. */
export const COPIES_SNAPSHOTS = [1, 27] as const;
/** An older one does not know the parameter for the nodes, and would delete all copies. */
export const DELETES_ONE_COPY = [1, 11] as const;

/** LINSTOR's name for its own cluster as the receiver of a snapshot. */
export const OWN_CLUSTER = 'local-remote-generated-by-linstor';
const SENT = `BackupShipping/Source/${OWN_CLUSTER}`;
const RECEIVED = 'BackupShipping/Target';

export const WAY_OUT_OF_DAMAGE =
  'If you need its data, restore it into a new volume. Then restart the controller, and delete the snapshot';

/** One copy of a snapshot to another node. */
export interface SnapshotCopy {
  from: string;
  to: string;
  pool: string;
}

export function hasRestVersion(restVersion: string, wanted: readonly [number, number]): boolean {
  const [major = 0, minor = 0] = restVersion.split('.').map(Number);
  return major > wanted[0] || (major === wanted[0] && minor >= wanted[1]);
}

export function snapshotName({ resource_name: resource, name }: LinstorSnapshot): string {
  return `${resource}/${name}`;
}

/** A copy of it has failed. LINSTOR lists the incomplete copy like the others, so none of them can be trusted. */
export function isDamaged(snapshot: LinstorSnapshot): boolean {
  const wasNotSent = /^(Failed|Aborted)$/.test(snapshot.props?.[`${SENT}/ShippingStatus`] ?? '');
  return (
    hasFlag(snapshot, 'FAILED_DEPLOYMENT', 'FAILED_DISCONNECT') || (wasNotSent && receiverOf(snapshot) !== undefined)
  );
}

/** LINSTOR lists it until every node has confirmed its deletion. */
export function isDeleted(snapshot: LinstorSnapshot): boolean {
  return !isDamaged(snapshot) && hasFlag(snapshot, 'DELETE');
}

/** Whether LINSTOR is copying it. The request is answered before the receiver is listed. */
export function isInTransit(snapshot: LinstorSnapshot): boolean {
  const isSending = /Shipping|Uploading/.test(snapshot.props?.[`${SENT}/ShippingStatus`] ?? '');
  return !isDamaged(snapshot) && (isSending || receiverOf(snapshot) !== undefined);
}

/** Whether the node has sent it to another one, which still has it. */
export function wasCopiedFrom(snapshot: LinstorSnapshot, node: string): boolean {
  const { [`${SENT}/SrcNode`]: from = '', [`${RECEIVED}/DstNode`]: to = '' } = snapshot.props ?? {};
  return sameName(from, node) && !sameName(to, node) && isAmongNames(to, holders(snapshot));
}

/** The snapshots that a node has a copy of, except those that the user has deleted. */
export function snapshotsOn(snapshots: LinstorSnapshot[], node: string): LinstorSnapshot[] {
  return snapshots.filter((snapshot) =>
    snapshot.snapshots?.some(
      (copy) => sameName(copy.node_name, node) && (isDamaged(snapshot) || !hasFlag(copy, 'DELETE')),
    ),
  );
}

/** Snapshots on a node of which no other online node has a complete copy. @param leaving nodes that do not count. */
export function lastSnapshots(
  { nodes, snapshots }: Pick<LinstorView, 'nodes' | 'snapshots'>,
  node: string,
  leaving: readonly string[] = [],
): LinstorSnapshot[] {
  const staysOnline = (holder: string): boolean => !isAmongNames(holder, [node, ...leaving]) && isOnline(nodes, holder);
  return snapshotsOn(snapshots, node).filter((snapshot) => !holders(snapshot).some(staysOnline));
}

/**
 * How a snapshot can get another copy before a node leaves. LINSTOR sends it only from a node that has a replica.
 * @param apart nodes that must not receive it. @returns why it cannot, as the end of a sentence.
 */
export function copyOf(
  view: LinstorView,
  snapshot: LinstorSnapshot,
  node: string,
  apart: readonly string[] = [],
): SnapshotCopy | string {
  if (isDamaged(snapshot)) return 'an earlier copy of it has failed';
  if (!hasRestVersion(view.restVersion, COPIES_SNAPSHOTS)) return 'LINSTOR copies snapshots only from release 1.33 on';
  const replicas = view.resources.filter(({ name }) => sameName(name, snapshot.resource_name));
  const senders = replicas.filter((one) => isDiskful(one) && isAmongNames(one.node_name, holders(snapshot)));
  const sender = senders.find(({ node_name: name }) => sameName(name, node)) ?? senders[0];
  const pool = sender?.volumes?.[0]?.storage_pool_name;
  if (!sender || pool === undefined) return 'no node has both the snapshot and a replica of its volume';
  const taken = [node, ...apart, ...(snapshot.snapshots ?? []).map(({ node_name: name }) => name)];
  const open = view.nodes.filter((other) => isOpen(other) && !isAmongNames(other.name, taken));
  if (open.length === 0) return 'no further node can take it';
  // An evacuation prefers a diskless peer, too. The snapshot should stay next to a replica.
  const isPeer = (name: string): number => Number(replicas.some((one) => sameName(one.node_name, name)));
  const [target] = view.pools
    .filter((one) => sameName(one.storage_pool_name, pool) && findNamed(open, one.node_name))
    .filter(({ free_capacity: free = 0 }) => free > (sender.volumes?.[0]?.allocated_size_kib ?? 0))
    .sort((a, b) => isPeer(b.node_name) - isPeer(a.node_name) || (b.free_capacity ?? 0) - (a.free_capacity ?? 0));
  return target
    ? { from: sender.node_name, to: target.node_name, pool }
    : `no other node has room for it in the pool ${pool}`;
}

/** The node whose copy has not arrived completely. */
function receiverOf({ props = {} }: LinstorSnapshot): string | undefined {
  return props[`${RECEIVED}/ShippingStatus`] === 'Success' ? undefined : props[`${RECEIVED}/DstNode`];
}

function holders(snapshot: LinstorSnapshot): string[] {
  if (isDamaged(snapshot)) return [];
  return (snapshot.snapshots ?? [])
    .filter((copy) => !hasFlag(copy, 'DELETE') && !sameName(copy.node_name, receiverOf(snapshot) ?? ''))
    .map((copy) => copy.node_name);
}
