import type { Kubernetes } from '../../clients/kubernetes.js';
import type { Volume } from '../../clients/kubernetesObjects.js';
import type { Linstor } from './client/client.js';
import type { LinstorResource } from './client/types.js';
import { isOnDataDisk } from '../../storage/dataDisk.js';
import { LINSTOR_DRIVER } from './evidence.js';
import { placeOfReplica, readView, wantedPlaces, type LinstorView } from './placement.js';
import { diskfulOf, findNamed, replicaHasData, nodeFaults, sameName, runningSyncs } from './rules.js';

/** Nodes whose VMs were recreated: replicas that were placed on their system disks before have lost their data. */
export interface NewDisks {
  nodes: string[];
  /** When the VMs were recreated, in milliseconds since the epoch. Replicas that were placed later are not affected. */
  since: number;
  /** Directories on the data disks that outlived the VMs, by node. Without an entry, the node's data disk is new, too. */
  kept: Record<string, string[]>;
  /** See `KeptPlaces`, by node. */
  deletedDevices?: Record<string, string[]>;
}

/** The state of a cluster's replicated volumes, each as text with its PersistentVolumeClaim. */
export interface StorageReport {
  /** Names of volumes with all UpToDate replicas: their disks survived, and LINSTOR uses them again. */
  adopted: string[];
  /** The data exists, but replicas are missing or still synchronising. */
  degraded: string[];
  /** Those of `degraded` that do not synchronise automatically: their old disks are outdated, or do not answer. */
  stranded?: string[];
  /** LINSTOR knows the volume, but no replica has its data. */
  lost: string[];
  /** PersistentVolumes that LINSTOR does not know. */
  unknown: string[];
  /** Satellites that are offline, or that still have flags from the time when the database was saved. */
  nodes: string[];
}

/** Reads every LINSTOR volume and every PersistentVolume of its driver. Changes nothing. */
export async function storageReport(
  kubernetes: Kubernetes,
  linstor: Linstor,
  newDisks: NewDisks = { nodes: [], since: 0, kept: {} },
): Promise<Required<StorageReport>> {
  const [view, volumes] = await Promise.all([readView(linstor), kubernetes.list<Volume>('/api/v1/persistentvolumes')]);
  const ours = (volumes ?? []).filter(({ spec }) => spec?.csi?.driver === LINSTOR_DRIVER);
  const claimed = (name: string): string => {
    const volume = ours.find(({ spec }) => sameName(spec?.csi?.volumeHandle ?? '', name));
    const { namespace = '', name: claim = '' } = volume?.spec?.claimRef ?? {};
    return claim === '' ? name : `${name} (claim ${namespace}/${claim})`;
  };
  const nodes = nodeFaults(view);
  const report: Required<StorageReport> = { adopted: [], degraded: [], stranded: [], lost: [], unknown: [], nodes };
  for (const { name } of view.definitions) note(report, view, name, claimed(name), newDisks);
  const handles = ours.map(({ spec }) => spec?.csi?.volumeHandle ?? '');
  return { ...report, unknown: handles.filter((handle) => !findNamed(view.definitions, handle)).map(claimed) };
}

/** @param text the name with its claim. */
function note(
  report: Required<StorageReport>,
  view: LinstorView,
  name: string,
  text: string,
  newDisks: NewDisks,
): void {
  const replicas = diskfulOf(view.resources, name);
  const empty = (replica: LinstorResource): boolean => isEmpty(replica, view, newDisks);
  const old = replicas.filter((replica) => !empty(replica));
  // New disks are UpToDate, too, if they have synchronised. But there is data only if at least one disk is old.
  const good = old.length === 0 ? 0 : replicas.filter(replicaHasData).length;
  const wanted = wantedPlaces(view, name) ?? replicas.length;
  const moving = replicas.flatMap(runningSyncs);
  const states = replicas.map((replica) => `${stateOf(replica)}${empty(replica) ? ' on a new disk' : ''}`);
  const withStates = (verdict: string): string => [`${text}: ${verdict}`, ...states].join(', ');
  if (!old.some(replicaHasData) && old.some(mayHaveData)) {
    const found = withStates('no replica can be used');
    report.degraded.push(found);
    report.stranded.push(found);
  } else if (good === 0) report.lost.push(withStates('no replica has its data'));
  else if (good < wanted || moving.length > 0)
    report.degraded.push([`${text}: ${good} of ${wanted} replicas UpToDate`, ...moving].join(', '));
  else report.adopted.push(name);
}

/** An Outdated disk lacks only the last writes, and one whose satellite does not answer may be complete. */
function mayHaveData({ volumes = [] }: LinstorResource): boolean {
  return !volumes.some(({ state }) => /^(Inconsistent|SyncTarget|Failed)/.test(state?.disk_state ?? ''));
}

/** Compares the age of the replica with that of the disk, because DRBD can report UpToDate for an empty disk, too. */
function isEmpty(replica: LinstorResource, { pools }: LinstorView, newDisks: NewDisks): boolean {
  const { nodes, since, kept } = newDisks;
  const { create_timestamp: created, node_name: name } = replica;
  const node = nodes.find((renewed) => sameName(renewed, name));
  if (node === undefined || created === undefined || created >= since) return false;
  const paths = kept[node];
  const deletedDevices = newDisks.deletedDevices?.[node] ?? [];
  return paths === undefined || !isOnDataDisk(placeOfReplica(replica, pools), { paths, deletedDevices });
}

function stateOf({ node_name: node, volumes }: LinstorResource): string {
  return `${node} ${volumes?.map(({ state }) => state?.disk_state ?? 'unknown').join('/') || 'unknown'}`;
}
