import { namespacedName, type VolumeClaim, type Pod, type Volume } from '../../clients/kubernetesObjects.js';
import { hasEnded } from '../../clients/podLife.js';
import { BACK_UP, toSave, type LastCopy, type DataLocation, type StorageReader } from '../backend.js';
import {
  type ClusterObjects,
  admittedNodes,
  capacityBytes,
  claimOf,
  volumeHasData,
  identityOf,
  machineOf,
  usesVolume,
} from '../../workloads/objects.js';
import { isCheckedElsewhere, isClaimOfStorage, isLocal, isOnDevices } from '../parts.js';
import { possibleWriters } from './writers.js';

interface Located {
  volume: Volume;
  claim: VolumeClaim | undefined;
  /** The nodes that have its data, or may have it. */
  nodes: string[];
  /** Its data may be on a node that Kubernetes does not list. */
  anywhere?: boolean;
}

/** PersistentVolumes on the disk of a node: local-path, OpenEBS, TopoLVM, manual local volumes, unknown CSI drivers. */
export const localVolumes: StorageReader = (_, cluster, idle) => {
  const claims = new Map(cluster.claims.map((claim) => [namespacedName(claim), claim]));
  const local = cluster.volumes.filter(mayBeLocal).flatMap((volume): Located[] => {
    const claim = claims.get(claimOf(volume));
    return claim && diesWithItsPod(claim) ? [] : [{ volume, claim, ...locate(volume, cluster, idle) }];
  });
  const on = (node: string): Located[] =>
    local.filter(({ nodes, anywhere }) => anywhere === true || nodes.includes(node));
  return {
    name: 'local volumes',
    copies: (node) =>
      on(node).map(({ volume }) => ({ volume: claimOf(volume), bytes: capacityBytes(volume), place: placeOf(volume) })),
    volumes: () =>
      local
        .filter(({ nodes, anywhere, claim }) => nodes.length === 1 && !anywhere && !(claim && isOfVolSync(claim)))
        .map(({ volume, nodes }) => ({
          ...identityOf(volume, cluster),
          object: `PersistentVolume ${volume.metadata.name}`,
          copies: nodes.map((node) => ({ node, place: placeOf(volume) })),
        })),
    lastCopies: (node) => on(node).map((located) => lastCopy(node, located, cluster)),
  };
};

function mayBeLocal(volume: Volume): boolean {
  const { csi, nfs, iscsi } = volume.spec ?? {};
  return volumeHasData(volume) && !nfs && !iscsi && !isCheckedElsewhere(csi?.driver);
}

/** A device that a volume group or a pool has for itself, or a directory. Unknown drivers may use either. */
function placeOf({ spec }: Volume): DataLocation {
  const path = spec?.hostPath?.path ?? spec?.local?.path;
  const needsDirectory = spec?.local !== undefined || Boolean(spec?.hostPath?.type);
  if (path !== undefined)
    return path.startsWith('/dev/') ? 'device' : { path, ...(needsDirectory && { needsDirectory }) };
  return isOnDevices(spec?.csi?.driver) ? 'device' : 'unknown';
}

/** A generic ephemeral volume is temporary, like an emptyDir. A storage system checks the disks of its daemons. */
function diesWithItsPod(claim: VolumeClaim): boolean {
  return isClaimOfStorage(claim) || (claim.metadata.ownerReferences ?? []).some(({ kind }) => kind === 'Pod');
}

/** An affinity only limits where pods may run. If it admits several nodes, the data is where they did run. */
function locate(volume: Volume, cluster: ClusterObjects, idle: readonly Pod[]): Pick<Located, 'nodes' | 'anywhere'> {
  const all = cluster.nodes.map(({ metadata }) => metadata.name);
  const admitted = admittedNodes(volume, cluster);
  const named = namedNodes(volume);
  // The Node object or its CSI label was deleted, but the machine still runs.
  if (admitted?.length === 0) return { nodes: named };
  if (placeOf(volume) === 'unknown' && !isLocal(volume.spec?.csi?.driver))
    return { nodes: admitted?.length === 1 ? admitted : [] };
  if (admitted?.length === 1 && named.length < 2) return { nodes: admitted };
  const candidates = [...(admitted ?? all), ...named.filter((name) => !all.includes(name))];
  const isUser = (pod: Pod): boolean => usesVolume(pod, claimOf(volume));
  const [pods, templates] = [cluster.pods.filter(isUser), idle.filter(isUser)];
  if (templates.length === 0 && pods.every(hasEnded)) return { nodes: candidates, anywhere: !admitted };
  const possible = candidates.filter((node) => possibleWriters(node, { ...cluster, pods }, templates).length > 0);
  const nodes = [...new Set([...pods.flatMap(({ spec }) => spec?.nodeName ?? []), ...possible])];
  return { nodes: nodes.some((node) => all.includes(node)) ? nodes : candidates };
}

function namedNodes({ spec }: Volume): string[] {
  return (spec?.nodeAffinity?.required?.nodeSelectorTerms ?? [])
    .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
    .flatMap(({ values = [] }) => values);
}

/** VolSync's cache of a repository, and its clone of the source during a backup. A restored volume ends in -dest. */
function isOfVolSync({ metadata: { name, ownerReferences = [] } }: VolumeClaim): boolean {
  return (
    /^volsync-.+-(cache|src)$/.test(name) &&
    ownerReferences.some(({ kind }) => kind === 'ReplicationSource' || kind === 'ReplicationDestination')
  );
}

const RUN_ELSEWHERE = 'if its data is on another node, run its workload only there (nodeSelector)';

function lastCopy(node: string, { volume, claim, nodes }: Located, cluster: ClusterObjects): LastCopy {
  const { csi, hostPath, local } = volume.spec ?? {};
  const where = csi ? `by ${csi.driver}` : `in ${hostPath?.path ?? local?.path ?? 'a directory'}`;
  const isOpen = cluster.nodes.some(({ metadata: { name } }) => name !== node && nodes.includes(name));
  return {
    ...identityOf(volume, cluster),
    object: `PersistentVolume ${volume.metadata.name}`,
    machine: machineOf(node, cluster),
    why: `its only copy ${isOpen ? 'may be' : 'is'} on the disk of ${node}, ${where}`,
    next: toSave(BACK_UP, ...(isOpen ? [RUN_ELSEWHERE] : [])),
    place: placeOf(volume),
    // The kubelet recreates only the directory of a hostPath.
    ...(!hostPath && { afterLoss: 'if a lost volume cannot be mounted afterwards, delete its claim' }),
    ...(claim && isOfVolSync(claim) && { dispensable: 'VolSync recreates its caches' }),
    ...(csi && !isOnDevices(csi.driver) && { driver: csi.driver }),
  };
}
