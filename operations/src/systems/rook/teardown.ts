import { namespacedName, type Pod } from '../../clients/kubernetesObjects.js';
import type { Session } from '../../clients/session.js';
import { isOnDataDisk, keptPlaces } from '../../storage/dataDisk.js';
import { type CephCluster, daemonsOf, dataDirectoryOf, MONITOR } from './daemons.js';
import { isExternal } from './health.js';

/**
 * Ceph clusters that do not survive the deletion of all VMs. No etcd snapshot has the database of the monitors, so most of
 * them must have it on a data disk. What cannot be confirmed counts as lost.
 * @param addresses of the nodes that keep a data disk, by name.
 */
export async function cephLostWithVms(
  { kubernetes, talos }: Pick<Session, 'kubernetes' | 'talos'>,
  addresses: Record<string, string>,
): Promise<string[]> {
  const all = (await kubernetes.list<CephCluster>('/apis/ceph.rook.io/v1/cephclusters')) ?? [];
  const own = all.filter((ceph) => !isExternal(ceph));
  const pods = own.length === 0 ? [] : ((await kubernetes.list<Pod>('/api/v1/pods')) ?? []);
  const lost = own.map(async (ceph) => {
    if (ceph.spec?.mon?.volumeClaimTemplate)
      return [`${namespacedName(ceph)} (unless the claims of its monitors survive)`];
    const path = dataDirectoryOf(ceph);
    const kept = await Promise.all(
      daemonsOf(MONITOR, ceph, pods).map(async ({ spec }) => {
        const address = addresses[spec?.nodeName ?? ''];
        const volumes = address === undefined ? [] : await talos.volumes(address).catch(() => []);
        return isOnDataDisk({ path }, keptPlaces(volumes));
      }),
    );
    return kept.filter(Boolean).length > kept.length / 2 ? [] : [`${namespacedName(ceph)} (${path})`];
  });
  return (await Promise.all(lost)).flat();
}
