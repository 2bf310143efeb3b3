import type { LastCopy, Setting, SettingStore, StorageReader, StorageSource, StorageSystem } from './backend.js';
import type { ClusterObjects } from '../workloads/objects.js';
import { hostPaths } from './local/hostPaths.js';
import { STORAGE_SYSTEMS } from '../systems/storage.js';
import { localVolumes } from './local/localVolumes.js';
import { unknownDrivers } from './unknownDrivers.js';
import { readIdlePods } from './local/writers.js';
import type { V1Taint } from '@kubernetes/client-node';
import type { Kubernetes } from '../clients/kubernetes.js';

const READERS: readonly StorageReader[] = [...STORAGE_SYSTEMS.map(({ read }) => read), localVolumes, unknownDrivers];

/** All storage in the cluster as it is now, to check any number of nodes. */
export interface StorageSnapshot {
  systems: StorageSystem[];
  cluster: ClusterObjects;
  /** Data that is lost with all disks of the node, even after evacuations. `away`: other nodes that are out of service. */
  lastCopies: (node: string, away?: readonly string[]) => LastCopy[];
}

/** Sends only reads. @throws when the API does not answer. */
export async function readStorage(source: StorageSource): Promise<StorageSnapshot> {
  const cluster = await source.view.objects();
  const idle = await readIdlePods(source.view, cluster);
  const read = await Promise.all(READERS.map((reader) => Promise.resolve(reader(source, cluster, idle))));
  const found = read.filter((system) => system !== undefined);
  const systems = [...found, hostPaths(found, cluster, idle)];
  return {
    cluster,
    systems,
    lastCopies: (node, away = []) =>
      systems.flatMap((system) => (system.evacuation ? [] : system.lastCopies(node, away))),
  };
}

/** Reads and writes a setting. @throws Error for a lease that a newer release has written. */
export function storeOf({ system }: Setting): SettingStore {
  const found = STORAGE_SYSTEMS.find(({ name }) => name === system)?.settings;
  if (found) return found;
  throw new Error(
    `This release of prox-ops cannot restore the settings of ${system} that a newer one has changed. Update prox-ops.`,
  );
}

/** Call before a node gets a taint. @throws if a storage system would then give up the node's copies. */
export async function refuseHarmfulTaint(kubernetes: Kubernetes, node: string, taint: V1Taint): Promise<void> {
  for (const { refuseTaint } of STORAGE_SYSTEMS) await refuseTaint?.(kubernetes, node, taint);
}

/** The subject of a sentence about the copy. */
export function copyName(copy: LastCopy): string {
  return copy.wholeSystem ? `The data of the ${copy.object}` : `The volume ${describeCopy(copy)}`;
}

/** `data/db-0 (PersistentVolume pvc-1, used by StatefulSet data/db)` */
export function describeCopy({ name, object, usedBy }: LastCopy): string {
  return `${name} (${object}, ${usedBy.length > 0 ? `used by ${usedBy.join(', ')}` : 'no pod uses it now'})`;
}
