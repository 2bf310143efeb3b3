import type { Kubernetes } from '../../clients/kubernetes.js';
import type { KubeObject, Volume } from '../../clients/kubernetesObjects.js';
import type { LinstorView } from './placement.js';
import { findNamed, isAmongNames } from './rules.js';
import { counted } from '../../runtime/words.js';

export const LINSTOR_DRIVER = 'linstor.csi.linbit.com';

/** Traces of LINSTOR in Kubernetes, regardless of the stack file. */
export interface LinstorEvidence {
  /** LINSTOR's names of the PersistentVolumes of its CSI driver. */
  volumes: string[];
  /** Names of the Piraeus operator's LinstorSatellites. */
  satellites: string[];
}

export async function readEvidence(kubernetes: Kubernetes, volumes: readonly Volume[]): Promise<LinstorEvidence> {
  const satellites = (await kubernetes.list<KubeObject>('/apis/piraeus.io/v1/linstorsatellites')) ?? [];
  const handles = volumes.flatMap(({ spec }) =>
    spec?.csi?.driver === LINSTOR_DRIVER ? [spec.csi.volumeHandle ?? ''] : [],
  );
  return { volumes: handles, satellites: satellites.map(({ metadata }) => metadata.name) };
}

/** Why the stack file needs a `linstor` section that it does not have; undefined if it needs none. */
export function missingSection({ volumes, satellites }: LinstorEvidence): string | undefined {
  const found = [
    ...(volumes.length > 0 ? [`${counted(volumes.length, 'PersistentVolume')} of ${LINSTOR_DRIVER}`] : []),
    ...(satellites.length > 0 ? [counted(satellites.length, 'LinstorSatellite')] : []),
  ];
  return found.length > 0 ? `${found.join(' and ')}, but no linstor section in the stack file` : undefined;
}

/**
 * Why this controller or this pool does not hold the cluster's data, each reason as text. With a wrong name or an empty
 * database, no replica would be protected, and the last one could be deleted with its VM.
 */
export function wrongLinstor(view: LinstorView, { volumes }: LinstorEvidence, pool: string): string[] {
  const unknown = volumes.filter((handle) => !findNamed(view.definitions, handle));
  const holding = view.pools.filter(({ provider_kind: kind }) => kind !== 'DISKLESS');
  const pools = [...new Set(holding.map((one) => one.storage_pool_name))].sort();
  return [
    ...unknown.map((handle) => `PersistentVolume ${handle} is unknown to LINSTOR`),
    ...(pools.length === 0 || isAmongNames(pool, pools)
      ? []
      : [`no satellite has the storage pool ${pool} (linstor.storagePool); found: ${pools.join(', ')}`]),
  ];
}
