import type { Volume } from '../clients/kubernetesObjects.js';
import { BACK_UP, toSave, type StorageReader } from './backend.js';
import { admittedNodes, volumeHasData, identityOf, machineOf } from '../workloads/objects.js';
import { isKnownDriver } from './parts.js';

/**
 * Volumes of a CSI driver that prox-ops does not know. They may belong to a distributed storage system, with the last
 * good copy on any node. `rollout.safeDrivers` accepts a driver.
 */
export const unknownDrivers: StorageReader = (_, cluster) => {
  const volumes = cluster.volumes.flatMap((volume) => {
    const driver = volume.spec?.csi?.driver;
    if (driver === undefined || isKnownDriver(driver) || !volumeHasData(volume)) return [];
    const nodes = admittedNodes(volume, cluster);
    // `localVolumes` checks a volume that only one node can use.
    if (nodes && (nodes.length < 2 || isOfAZone(volume))) return [];
    const object = `PersistentVolume ${volume.metadata.name}`;
    return [{ nodes, volume: { ...identityOf(volume, cluster), driver, object } }];
  });
  return {
    name: 'unknown CSI drivers',
    copies: () => [],
    lastCopies: (node) =>
      volumes
        .filter(({ nodes }) => nodes?.includes(node) !== false)
        .map(({ volume }) => ({
          ...volume,
          machine: machineOf(node, cluster),
          why: `prox-ops does not know the CSI driver ${volume.driver}: its last copy may be on ${node}`,
          next: toSave(
            `if the driver keeps no data on nodes, add ${volume.driver} to rollout.safeDrivers. Otherwise ${BACK_UP}`,
          ),
          place: 'unknown' as const,
        })),
  };
};

/** A disk of the hypervisor, which any VM of its zone can attach. */
function isOfAZone({ spec }: Volume): boolean {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [];
  return terms.every(({ matchExpressions }) => matchExpressions?.every(({ key }) => /\/(zone|region)$/.test(key)));
}
