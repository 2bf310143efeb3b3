import type { V1Taint, V1Toleration } from '@kubernetes/client-node';
import type { Kubernetes } from '../../clients/kubernetes.js';
import type { KubeObject } from '../../clients/kubernetesObjects.js';
import { tolerates } from '../../scheduler/nodeFilters.js';
import { person } from '../../runtime/findings/ways.js';
import { sentence } from '../../runtime/words.js';
import { refusalsAbout } from '../../runtime/findings/refusal.js';
import type { StorageObstacle } from '../../storage/backend.js';

type Satellite = KubeObject<{ deletionPolicy?: string; clusterRef?: { name?: string } }>;
type Cluster = KubeObject<{ tolerations?: V1Toleration[] }, object>;

const KEEP_SATELLITE =
  'set deletionPolicy: Retain in its LinstorSatelliteConfiguration, or tolerate the taint in the LinstorCluster';

/**
 * The Piraeus operator deletes the satellite of a node with a NoExecute taint that its LinstorCluster does not tolerate.
 * Only with the default policy, Retain, does LINSTOR keep the node and its replicas.
 * @returns undefined if the taint does no harm.
 */
export async function removalBy(
  kubernetes: Kubernetes,
  node: string,
  taint: V1Taint,
): Promise<StorageObstacle | undefined> {
  if (taint.effect !== 'NoExecute') return undefined;
  const satellites = await kubernetes.list<Satellite>('/apis/piraeus.io/v1/linstorsatellites');
  const { deletionPolicy: policy, clusterRef } = satellites?.find(({ metadata }) => metadata.name === node)?.spec ?? {};
  if (!policy || policy === 'Retain') return undefined;
  const clusters = await kubernetes.list<Cluster>('/apis/piraeus.io/v1/linstorclusters');
  const cluster = clusters?.find(({ metadata }) => metadata.name === clusterRef?.name);
  if (cluster && tolerates(cluster, taint)) return undefined;
  const harm = policy === 'Evacuate' ? 'move its replicas away' : 'make LINSTOR forget its replicas';
  return {
    code: 'linstor-satellite-deleted',
    object: `LinstorSatellite ${node}`,
    message: `Piraeus would delete the satellite of ${node} and ${harm}, because the node gets the taint ${taint.key}, and the satellite has deletionPolicy: ${policy}.`,
    next: person(sentence(KEEP_SATELLITE)),
  };
}

/** Call before a node gets a taint. @throws Refusal, see `removalBy`. */
export async function refuseRemoval(kubernetes: Kubernetes, node: string, taint: V1Taint): Promise<void> {
  const removal = await removalBy(kubernetes, node, taint);
  if (!removal) return;
  const { code, object, message } = removal;
  throw refusalsAbout('storage')(code, { object, message, remedy: { fix: KEEP_SATELLITE, next: 'retry' } });
}
