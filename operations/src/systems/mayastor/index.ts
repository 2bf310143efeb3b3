import { toSave, type StorageReader } from '../../storage/backend.js';
import { selectedAmong } from '../../scheduler/selectors.js';
import { volumeHasData, identityOf, machineOf, podsOfNode } from '../../workloads/objects.js';
import type { StorageDefinition } from '../../storage/definition.js';

const NAME = 'Mayastor';
const DRIVER = 'io.openebs.csi-mayastor';
const ENGINES = { matchLabels: { app: 'io-engine' } };

/** Only Mayastor's own API knows where its replicas are. A node that runs its io-engine may have the last one of any volume. */
const read: StorageReader = (_, cluster) => ({
  name: NAME,
  copies: () => [],
  lastCopies: (node) => {
    if (podsOfNode(node, { ...cluster, pods: selectedAmong(cluster.pods, ENGINES) }).length === 0) return [];
    return cluster.volumes
      .filter((volume) => volume.spec?.csi?.driver === DRIVER && volumeHasData(volume))
      .map((volume) => ({
        ...identityOf(volume, cluster),
        object: `PersistentVolume ${volume.metadata.name}`,
        machine: machineOf(node, cluster),
        why: `Kubernetes does not show where Mayastor keeps its replicas: the last one may be on ${node}`,
        next: toSave(
          'check that it has an online replica on another node (kubectl mayastor get volume-replica-topologies)',
        ),
        place: 'unknown' as const,
      }));
  },
});

export const mayastor: StorageDefinition = {
  name: NAME,
  parts: {
    drivers: /^io\.openebs\.csi-mayastor$/,
    pods: { app: /^io-engine$/ },
    directories: /^\/var\/local\/([^/]+\/)?(io-engine|mayastor)(\/|$)/,
  },
  read,
};
