import type { LinstorNode, LinstorSnapshot } from '../../clients/linstor/types.js';
import { hasFlag, sameName } from './rules.js';

/** The REST version of LINSTOR 1.33, the first release whose evacuation copies snapshots. */
const COPIES_SNAPSHOTS = [1, 27] as const;

/** Snapshots on a node, each as RESOURCE/SNAPSHOT. */
export function snapshotsOn(snapshots: LinstorSnapshot[], node: string): string[] {
  const own = snapshots.filter((snapshot) => holders(snapshot).some((holder) => sameName(holder, node)));
  return own.map(({ resource_name: resource, name }) => `${resource}/${name}`);
}

/** Snapshots on a node that no other online node has. */
export function lastSnapshots(
  { nodes, snapshots }: { nodes: LinstorNode[]; snapshots: LinstorSnapshot[] },
  node: string,
): string[] {
  const online = nodes.filter((other) => other.connection_status === 'ONLINE' && !sameName(other.name, node));
  const elsewhere = (snapshot: LinstorSnapshot): boolean =>
    holders(snapshot).some((holder) => online.some(({ name }) => sameName(name, holder)));
  return snapshotsOn(
    snapshots.filter((snapshot) => !elsewhere(snapshot)),
    node,
  );
}

/** Whether an evacuation copies snapshots to another node. Older releases lose them with the disk. */
export function copiesSnapshots(restVersion: string): boolean {
  const [major = 0, minor = 0] = restVersion.split('.').map(Number);
  return major > COPIES_SNAPSHOTS[0] || (major === COPIES_SNAPSHOTS[0] && minor >= COPIES_SNAPSHOTS[1]);
}

function holders({ snapshots = [] }: LinstorSnapshot): string[] {
  return snapshots.filter((copy) => !hasFlag(copy, 'DELETE')).map((copy) => copy.node_name);
}
