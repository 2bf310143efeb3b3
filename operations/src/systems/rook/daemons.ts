import {
  namespacedName,
  holds,
  type ObjectWithConditions,
  type Pod,
  type Volume,
} from '../../clients/kubernetesObjects.js';
import { hasEnded, isLiving } from '../../clients/podLife.js';
import { lookupBy } from '../../runtime/lookup.js';
import { type NodesAndPods, podsOfNode, workloadOf } from '../../workloads/objects.js';
import { containersOf } from '../../workloads/podState.js';

export const OSD = 'rook-ceph-osd';
export const MONITOR = 'rook-ceph-mon';
const METADATA_SERVER = 'rook-ceph-mds';

export type CephCluster = ObjectWithConditions & {
  spec?: { external?: { enable?: boolean }; dataDirHostPath?: string; mon?: { volumeClaimTemplate?: object } };
};

/** The directory that has the database of a monitor. */
export function dataDirectoryOf({ spec }: CephCluster): string {
  return spec?.dataDirHostPath ?? '/var/lib/rook';
}

/** One pod for each daemon of a kind. A terminating one counts until it has a successor. */
export function daemonsOf(app: string, ceph: ObjectWithConditions, pods: readonly Pod[]): Pod[] {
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
  const apps = [MONITOR, OSD, ...(kind === 'cephfs' ? [METADATA_SERVER] : [])];
  return apps.map((app) => podsByApp(pods, [`${csi?.volumeAttributes?.['clusterID']}/${app}`]));
}

const podsByApp = lookupBy<Pod>(({ metadata }) => [`${metadata.namespace}/${metadata.labels?.['app']}`]);

/** Pods of one kind of Ceph daemon, on the node, on all others that are in service, and on any node. */
type Daemons = Record<'here' | 'elsewhere' | 'all', Pod[]>;

/** A Ceph cluster, and the node that is asked about. */
export interface CephOnNode {
  ceph: CephCluster;
  node: string;
  osds: Daemons;
  monitors: Daemons;
}

/** @param away other nodes that are out of service. */
export function cephOn(
  node: string,
  ceph: CephCluster,
  { nodes, pods }: NodesAndPods,
  away: readonly string[] = [],
): CephOnNode {
  const daemons = (app: string): Daemons => {
    const all = daemonsOf(app, ceph, pods);
    const leaving = [node, ...away].flatMap((name) => podsOfNode(name, { nodes, pods: all }));
    const elsewhere = all.filter((pod) => !leaving.includes(pod));
    return { here: podsOfNode(node, { nodes, pods: all }), elsewhere, all };
  };
  return { ceph, node, osds: daemons(OSD), monitors: daemons(MONITOR) };
}

/** Between two crashes, a container is not in CrashLoopBackOff. */
export function crashes(pod: Pod): boolean {
  if (holds(pod, 'Ready')) return false;
  return containersOf(pod).some(
    ({ state }) => state?.waiting?.reason === 'CrashLoopBackOff' || (state?.terminated?.exitCode ?? 0) !== 0,
  );
}

export function idOf({ metadata }: Pod): string {
  return metadata.labels?.['ceph-osd-id'] ?? metadata.name;
}

/** Removes OSDs from Ceph for good. It needs Rook's plugin for kubectl. */
export function purgeCommand({ metadata }: ObjectWithConditions, osds: readonly Pod[]): string {
  return `kubectl rook-ceph -n ${metadata.namespace} rook purge-osd ${osds.map(idOf).join(',')} --force`;
}

/**
 * Why the reported status may be wrong; undefined if it is new enough. Rook reports it once a minute, but not while its
 * operator restarts, which a drain causes. The status may then be from before a node left and its OSDs missed data.
 */
export function whyStatusIsOutdated(ceph: ObjectWithConditions, pods: readonly Pod[]): string | undefined {
  const checked = ceph.status?.ceph?.lastChecked;
  const newer = daemonsOf(OSD, ceph, pods).find((pod) =>
    pod.status?.conditions?.some(
      ({ type, status: is, lastTransitionTime: since }) =>
        type === 'Ready' && is === 'True' && Date.parse(since ?? '') >= Date.parse(checked ?? ''),
    ),
  );
  return newer && `no status since ${namespacedName(newer)} started (last one: ${checked})`;
}
