import { fullName, holds, type Conditioned, type Pod, type Volume } from '../../clients/kubernetesObjects.js';
import { hasEnded, isLiving } from '../../clients/podLife.js';
import { type ClusterObjects, podsOf, workloadOf } from '../../workloads/objects.js';

export const OSD = 'rook-ceph-osd';
export const MONITOR = 'rook-ceph-mon';
export const METADATA_SERVER = 'rook-ceph-mds';

/** The node that is asked about, the cluster, and other nodes that are out of service. */
export type Asked = [node: string, cluster: Pick<ClusterObjects, 'nodes' | 'pods'>, away: readonly string[]];

/** One pod for each daemon of a kind. A terminating one counts until it has a successor. */
export function daemonsOf(app: string, ceph: Conditioned, pods: readonly Pod[]): Pod[] {
  const all = pods.filter(
    (pod) =>
      pod.metadata.labels?.['app'] === app && pod.metadata.namespace === ceph.metadata.namespace && !hasEnded(pod),
  );
  const living = new Set(all.filter(isLiving).map(workloadOf));
  return all.filter((pod) => isLiving(pod) || !living.has(workloadOf(pod)));
}

/** The daemons that a volume of Ceph's CSI drivers needs, by kind. Rook's id of a cluster is its namespace. */
export function daemonsServing({ csi }: NonNullable<Volume['spec']>, pods: readonly Pod[]): Pod[][] {
  const kind = /(rbd|cephfs)\.csi\.ceph\.com$/.exec(csi?.driver ?? '')?.[1];
  if (kind === undefined) return [];
  const own = pods.filter(({ metadata }) => metadata.namespace === csi?.volumeAttributes?.['clusterID']);
  const apps = [MONITOR, OSD, ...(kind === 'cephfs' ? [METADATA_SERVER] : [])];
  return apps.map((app) => own.filter(({ metadata }) => metadata.labels?.['app'] === app));
}

/** Pods of one kind of Ceph daemon, on the node and on all others that are in service. */
export class Daemons {
  readonly here: Pod[];
  readonly elsewhere: Pod[];

  constructor(app: string, ceph: Conditioned, [node, { nodes, pods }, away]: Asked) {
    const all = daemonsOf(app, ceph, pods);
    this.here = podsOf(node, { nodes, pods: all });
    const gone = away.flatMap((other) => podsOf(other, { nodes, pods: all }));
    this.elsewhere = all.filter((pod) => !this.here.includes(pod) && !gone.includes(pod));
  }
}

/** Between two crashes, a container is not in CrashLoopBackOff. */
export function crashes(pod: Pod): boolean {
  const containers = [...(pod.status?.initContainerStatuses ?? []), ...(pod.status?.containerStatuses ?? [])];
  return (
    !holds(pod, 'Ready') &&
    containers.some(
      ({ state }) => state?.waiting?.reason === 'CrashLoopBackOff' || (state?.terminated?.exitCode ?? 0) !== 0,
    )
  );
}

export function idOf({ metadata }: Pod): string {
  return metadata.labels?.['ceph-osd-id'] ?? metadata.name;
}

/** Removes OSDs from Ceph for good. It needs Rook's plugin for kubectl. */
export function purgeCommand({ metadata }: Conditioned, osds: readonly Pod[]): string {
  return `kubectl rook-ceph -n ${metadata.namespace} rook purge-osd ${osds.map(idOf).join(',')} --force`;
}

/**
 * Why the reported status may be wrong; undefined if it is new enough. Rook reports it once a minute, but not while its
 * operator restarts, which a drain causes. The status may then be from before a node left and its OSDs missed data.
 */
export function outdated(ceph: Conditioned, pods: readonly Pod[]): string | undefined {
  const checked = ceph.status?.ceph?.lastChecked;
  const newer = daemonsOf(OSD, ceph, pods).find((pod) =>
    pod.status?.conditions?.some(
      ({ type, status: is, lastTransitionTime: since }) =>
        type === 'Ready' && is === 'True' && Date.parse(since ?? '') >= Date.parse(checked ?? ''),
    ),
  );
  return newer && `no status since ${fullName(newer)} started (last one: ${checked})`;
}
