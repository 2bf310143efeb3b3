import { namespacedName, type KubeObject } from '../../clients/kubernetesObjects.js';
import { type ClusterObjects, volumeHasData, identityOf, machineOf } from '../../workloads/objects.js';
import { lossNameOf } from '../../storage/acceptance.js';
import { BACK_UP, toSave, type LastCopy, type VolumeCopies } from '../../storage/backend.js';

const TWO_COPIES = `give the pool two copies on different hosts, or ${BACK_UP}`;

interface Pool {
  /** The name in Ceph, if it differs from the one in Kubernetes. */
  name?: string;
  failureDomain?: string;
  replicated?: { size?: number };
  erasureCoded?: { codingChunks?: number };
}

/** CephBlockPool, CephFilesystem or CephObjectStore. */
export type PoolOwner = KubeObject<Pool & { metadataPool?: Pool; dataPool?: Pool; dataPools?: Pool[] } & OtherPools>;

/** An object store with one of these keeps its data in the pools of other objects. */
interface OtherPools {
  sharedPools?: { dataPoolName?: string; poolPlacements?: object[] };
  zone?: { name?: string };
}

/** Ceph's own statistics: it recreates this pool. */
const INTERNAL_POOL = '.mgr';

/** The pools in which it keeps its own data. */
function poolsOf({ spec }: PoolOwner): Pool[] {
  const { metadataPool, dataPool, dataPools = [], sharedPools, zone, ...own } = spec ?? {};
  if (sharedPools?.dataPoolName || sharedPools?.poolPlacements?.length || zone?.name) return [];
  if (own.name === INTERNAL_POOL) return [];
  const parts = [metadataPool, dataPool, ...dataPools].filter((pool) => pool !== undefined);
  return parts.length > 0 ? parts : [own];
}

/** @param nodes those whose own disks have OSDs. */
export function copiesOf(owner: PoolOwner, nodes: string[]): VolumeCopies[] {
  const pools = poolsOf(owner);
  if (pools.length === 0) return [];
  // A pool that is spread over zones or racks does not choose freely among the nodes.
  const counts = pools.flatMap((pool) => {
    const { failureDomain = 'host' } = pool;
    if (weakness(pool) !== undefined) return 1;
    return failureDomain === 'host' ? spareCopies(pool) + 1 : [];
  });
  return [
    {
      name: namespacedName(owner),
      uid: owner.metadata.uid,
      object: `Ceph pool ${namespacedName(owner)}`,
      usedBy: [],
      copies: nodes.map((node) => ({ node, place: 'device' })),
      ...(counts.length > 0 && { copiesPerPiece: Math.min(...counts) }),
    },
  ];
}

export function unsafePool(node: string, owner: PoolOwner, cluster: ClusterObjects): LastCopy[] {
  const why = poolsOf(owner)
    .map(weakness)
    .find((found) => found !== undefined);
  if (why === undefined) return [];
  const about = {
    object: `Ceph pool ${namespacedName(owner)}`,
    machine: machineOf(node, cluster),
    why: `${why}, and ${node} has OSDs`,
    next: toSave(TWO_COPIES),
    place: 'device' as const,
  };
  const names = [owner.metadata.name, owner.spec?.name];
  const volumes = cluster.volumes.filter(
    (volume) => volumeHasData(volume) && names.includes(volume.spec?.csi?.volumeAttributes?.['pool']),
  );
  if (volumes.length === 0) {
    const pool = { ...about, name: namespacedName(owner), uid: owner.metadata.uid };
    const accept = `to accept the loss of the whole pool, add '${lossNameOf(pool)}' to rollout.expendableVolumes`;
    return [{ ...pool, next: toSave(TWO_COPIES, accept), usedBy: [], wholeSystem: true }];
  }
  return volumes.map((volume) => ({ ...about, ...identityOf(volume, cluster) }));
}

/** Why a pool may have all copies of an object on one node. */
function weakness(pool: Pool): string | undefined {
  if (pool.failureDomain === 'osd') return 'its failure domain is osd: all copies may be on one node';
  return spareCopies(pool) > 0 ? undefined : 'it keeps only one copy of its data';
}

function spareCopies({ replicated, erasureCoded }: Pool): number {
  return Math.max((replicated?.size ?? 1) - 1, erasureCoded?.codingChunks ?? 0);
}
