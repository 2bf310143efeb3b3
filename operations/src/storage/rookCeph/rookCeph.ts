import { type VolumeClaim, type Budget, fullName, type KubeObject, type Pod } from '../../clients/kubernetesObjects.js';
import { isServing } from '../../clients/podLife.js';
import {
  BACK_UP,
  type Departure,
  type LastCopy,
  type Notice,
  type StorageObstacle,
  type Rebuild,
  type StorageBackend,
} from '../backend.js';
import { type ClusterObjects, hasData, identityOf } from '../../workloads/objects.js';
import {
  type CephCluster,
  cephOn,
  type CephOnNode,
  crashes,
  dataDirectoryOf,
  idOf,
  MONITOR,
  outdated,
  purgeCommand,
} from './daemons.js';
import {
  codesOf,
  DAMAGED,
  INCOMPLETE,
  isExternal,
  isHarmless,
  isUnavailable,
  leftToRecover,
  reportedCodes,
} from './health.js';
import { proxOps } from '../../runtime/remedy.js';
import { person } from '../../runtime/ways.js';

interface Pool {
  /** The name in Ceph, if it differs from the one in Kubernetes. */
  name?: string;
  failureDomain?: string;
  replicated?: { size?: number };
  erasureCoded?: { codingChunks?: number };
}

/** CephBlockPool, CephFilesystem or CephObjectStore. */
type PoolOwner = KubeObject<Pool & { metadataPool?: Pool; dataPool?: Pool; dataPools?: Pool[] } & OtherPools>;

/** An object store with one of these keeps its data in the pools of other objects. */
interface OtherPools {
  sharedPools?: { dataPoolName?: string; poolPlacements?: object[] };
  zone?: { name?: string };
}

/** Ceph's own statistics: it recreates this pool. */
const INTERNAL_POOL = '.mgr';

/**
 * Ceph restores the data of a lost OSD from other hosts. Data is lost only when a pool has one copy or may keep all
 * copies on one host, when the other copies are incomplete, or when the node runs the only monitor. An OSD whose disk
 * is kept returns with its data: Rook finds it again, and sets noout while its node is cordoned.
 */
export const rookCeph: StorageBackend = async ({ kubernetes }, cluster, idle) => {
  const [clusters = [], budgets = [], ...owners] = await Promise.all([
    kubernetes.list<CephCluster>('/apis/ceph.rook.io/v1/cephclusters'),
    kubernetes.list<Budget>('/apis/policy/v1/poddisruptionbudgets'),
    kubernetes.list<PoolOwner>('/apis/ceph.rook.io/v1/cephblockpools'),
    kubernetes.list<PoolOwner>('/apis/ceph.rook.io/v1/cephfilesystems'),
    kubernetes.list<PoolOwner>('/apis/ceph.rook.io/v1/cephobjectstores'),
  ]);
  const own = clusters.filter((ceph) => !isExternal(ceph));
  const pools = owners.flatMap((found) => found ?? []);
  const on = (node: string, away?: readonly string[]): CephOnNode[] =>
    own.map((ceph) => cephOn(node, ceph, cluster, away));
  return {
    name: 'Rook-Ceph',
    copies: (node) =>
      on(node).flatMap(({ osds }) =>
        osds.here.map((osd) => ({ volume: `OSD ${idOf(osd)}`, bytes: 0, place: 'device' })),
      ),
    lastCopies: (node, away) => on(node, away).flatMap((site) => lastCopies(site, pools, cluster)),
    obstacles: (node, { others }) => on(node, others).flatMap((site) => obstacles(site, budgets)),
    refusals: (node, departure) => on(node).flatMap((site) => refusals(site, departure, idle)),
    notices: (node, departure) => on(node).flatMap((site) => deletedOsds(site, departure)),
    warnings: clusters.flatMap((ceph) => (isExternal(ceph) ? externalWarnings : harmlessWarnings)(ceph)),
    left: () => Object.fromEntries(own.flatMap((ceph) => Object.entries(leftToRecover(ceph)))),
    rebuilds: (node) => on(node).flatMap((site) => rebuilds(site, cluster.pods)),
  };
};

/** Whether Ceph's own daemons keep their data on this claim. */
export function keepsCephData({ metadata }: VolumeClaim): boolean {
  const { labels = {} } = metadata;
  return labels['ceph.rook.io/DeviceSet'] !== undefined || labels['app'] === MONITOR;
}

function lastCopies(site: CephOnNode, pools: PoolOwner[], cluster: ClusterObjects): LastCopy[] {
  const { ceph, node, osds, monitors } = site;
  const name = fullName(ceph);
  const about = { name, object: `Ceph cluster ${name}`, usedBy: [], wholeSystem: true as const };
  const found: LastCopy[] = [];
  if (monitors.here.length > 0 && !monitors.elsewhere.some(isServing))
    found.push({
      ...about,
      why: `its only working monitor is on ${node}: without the monitor's database no data of this cluster can be read`,
      remedy: 'run three monitors (spec.mon.count)',
      place: { path: dataDirectoryOf(ceph) },
    });
  if (osds.here.length === 0) return found;
  const incomplete = whyIncomplete(site);
  if (incomplete !== undefined)
    found.push({
      ...about,
      why: `${node} has OSDs, and the copies on other nodes may be incomplete: ${incomplete}`,
      remedy: 'wait until Ceph has recovered (HEALTH_OK)',
      place: 'device',
    });
  const own = pools.filter(({ metadata }) => metadata.namespace === ceph.metadata.namespace);
  return [...found, ...own.flatMap((owner) => unsafePool(node, owner, cluster))];
}

/** Only one host may be away. Rook allows no eviction on the others while it drains one, or while data is incomplete. */
function obstacles(site: CephOnNode, budgets: Budget[]): StorageObstacle[] {
  const { ceph, node, osds } = site;
  const object = `Ceph cluster ${fullName(ceph)}`;
  const found: StorageObstacle[] = [];
  const incomplete = osds.here.length > 0 ? whyIncomplete(site) : undefined;
  if (incomplete !== undefined)
    found.push({
      code: 'rook-recovering',
      object,
      found: incomplete,
      message: `${node} cannot leave yet, because the ${object} may lack copies on other nodes (${incomplete}).`,
      temporary: true,
    });
  found.push(...withoutMajority(site));
  const blocked = budgets.filter(
    ({ metadata, spec }) =>
      metadata.namespace === ceph.metadata.namespace &&
      metadata.name === `rook-ceph-osd-host-${node}` &&
      spec?.maxUnavailable === 0,
  );
  if (osds.here.length > 0 && blocked.length > 0)
    found.push({
      code: 'rook-drains-other-host',
      object,
      found: 'Rook drains another host',
      message: `${node} cannot leave yet, because Rook is draining another host of the ${object}.`,
      temporary: true,
    });
  return found;
}

function withoutMajority({ ceph, node, monitors: { here, elsewhere } }: CephOnNode): StorageObstacle[] {
  const working = elsewhere.filter(isServing).length;
  const all = here.length + elsewhere.length;
  if (here.length === 0 || all === 1 || working > all / 2) return [];
  return [
    {
      code: 'rook-quorum-lost',
      object: `Ceph cluster ${fullName(ceph)}`,
      message: `The Ceph cluster ${fullName(ceph)} would stop while ${node} is away. ${working} of its ${all} monitors would work, which is no majority.`,
      next: person('Run three monitors (spec.mon.count), and repair those that do not work.'),
    },
  ];
}

function refusals(site: CephOnNode, departure: Departure, idle: readonly Pod[]): StorageObstacle[] {
  const { ceph, node, osds } = site;
  const object = `Ceph cluster ${fullName(ceph)}`;
  // With a kept data disk, this is one of the obstacles.
  const found = departure.keepsDataDisk ? [] : withoutMajority(site);
  if (osds.here.length === 0) return found;
  const crashing = osds.elsewhere.filter(crashes);
  if (crashing.length > 0)
    found.push({
      code: 'rook-osd-crashes',
      object,
      message: `${node} cannot leave, because OSD ${crashing.map(idOf).join(', ')} of the ${object} crashes on another node.`,
      next: person(`Repair it. Only if its disk is gone: ${purgeCommand(ceph, crashing)}`),
    });
  if (departure.deletes('device') && reportedCodes(ceph).includes('PG_AVAILABILITY'))
    found.push({
      code: 'rook-data-unavailable',
      object,
      message: `The ${object} may lose data with the disks of ${node}. Some of its data is not available (PG_AVAILABILITY), and the last copy may be there.`,
      next: person(`Start the OSDs of ${node} once more, or repair these placement groups (ceph health detail).`),
    });
  if (idle.some(({ metadata }) => metadata.labels?.['app'] === 'rook-ceph-operator'))
    found.push({
      code: 'rook-operator-off',
      object,
      message: `The rollout would never see the ${object} recover, because Rook's operator has no pod to report its status.`,
      next: person('Scale the Deployment rook-ceph-operator to 1.'),
    });
  return found;
}

/** Rook does not replace an OSD whose disk is gone. The disk of a portable one is a volume that follows its pod. */
function deletedOsds({ ceph, node, osds: { here } }: CephOnNode, { deletes, returns }: Departure): Notice[] {
  const osds = here.filter(({ metadata }) => metadata.labels?.['portable'] !== 'true');
  if (osds.length === 0 || !deletes('device')) return [];
  return [
    {
      code: 'rook-osd-lost',
      object: `Ceph cluster ${fullName(ceph)}`,
      message: `OSD ${osds.map(idOf).join(', ')} of the Ceph cluster ${fullName(ceph)} will never start again, because its disk is deleted with the VM of ${node}.`,
      next: person(
        `No other node is changed until you have purged it. When the VM is deleted, run: ${purgeCommand(ceph, osds)}${returns ? `\nThen restart Rook's operator, which creates a new OSD, and run: ${proxOps('roll')}` : ''}`,
      ),
      consent: osds.map((osd) => `${ceph.metadata.namespace}/osd.${idOf(osd)}`),
    },
  ];
}

function externalWarnings(ceph: CephCluster): Notice[] {
  if (ceph.status?.ceph?.health !== 'HEALTH_WARN' || isUnavailable(ceph)) return [];
  const found = ['HEALTH_WARN', ...codesOf(ceph, reportedCodes(ceph))].join(', ');
  const message = `The external Ceph cluster ${fullName(ceph)} reports ${found}. That does not stop the rollout, because no node holds its data.`;
  const next = person('To see why: ceph health detail');
  return [{ code: 'rook-external-warns', object: `Ceph cluster ${fullName(ceph)}`, found, message, next }];
}

function harmlessWarnings(ceph: CephCluster): Notice[] {
  const found = codesOf(ceph, reportedCodes(ceph).filter(isHarmless)).join(', ');
  if (found === '' || ceph.status?.ceph?.health !== 'HEALTH_WARN') return [];
  const message = `The Ceph cluster ${fullName(ceph)} warns of ${found}. That does not stop the rollout, because it is not about its copies.`;
  const next = person('To hide a warning: ceph health mute CODE');
  return [{ code: 'rook-warns', object: `Ceph cluster ${fullName(ceph)}`, found, message, next }];
}

/** Ceph reports its own progress as the share of objects that are degraded. Its status may be a minute old. */
function rebuilds({ ceph, osds, monitors }: CephOnNode, pods: Pod[]): Rebuild[] {
  const daemons = [...osds.here, ...monitors.here];
  if (daemons.length === 0) return [];
  const down = daemons.filter((pod) => !isServing(pod)).map((pod) => `${fullName(pod)} is not Ready`);
  const states = [down, outdated(ceph, pods) ?? [], codesOf(ceph, [...INCOMPLETE, 'MON_DOWN'])].flat();
  return states.map((state) => ({ copy: `Ceph cluster ${fullName(ceph)}`, state, bytes: 0 }));
}

/**
 * The drain stops this node's OSDs, so Ceph reports degraded data. That is expected while every other OSD works,
 * because a replacement starts only when no other node's copies are missing.
 */
function whyIncomplete({ ceph, osds: { here, elsewhere } }: CephOnNode): string | undefined {
  const down = elsewhere.filter((pod) => !isServing(pod));
  if (down.length > 0) return `${down.map(fullName).join(', ')} not Ready`;
  const old = outdated(ceph, [...here, ...elsewhere]);
  if (old !== undefined) return old;
  const isDrained = here.some((pod) => !isServing(pod));
  const counted = codesOf(ceph, isDrained ? DAMAGED : INCOMPLETE);
  if (counted.length > 0) return counted.join(', ');
  const health = ceph.status?.ceph?.health ?? 'no health reported';
  return ['HEALTH_OK', 'HEALTH_WARN'].includes(health) ? undefined : health;
}

function unsafePool(node: string, owner: PoolOwner, cluster: ClusterObjects): LastCopy[] {
  const { metadataPool, dataPool, dataPools = [], sharedPools, zone, ...own } = owner.spec ?? {};
  if (sharedPools?.dataPoolName || sharedPools?.poolPlacements?.length || zone?.name) return [];
  const parts = [metadataPool, dataPool, ...dataPools].filter((pool) => pool !== undefined);
  const why = (parts.length > 0 ? parts : [own]).map(weakness).find((found) => found !== undefined);
  if (why === undefined || own.name === INTERNAL_POOL) return [];
  const about = {
    object: `Ceph pool ${fullName(owner)}`,
    why: `${why}, and ${node} has OSDs`,
    remedy: `give the pool two copies on different hosts, or ${BACK_UP}`,
    place: 'device' as const,
  };
  const names = [owner.metadata.name, own.name];
  const volumes = cluster.volumes.filter(
    (volume) => hasData(volume) && names.includes(volume.spec?.csi?.volumeAttributes?.['pool']),
  );
  if (volumes.length === 0) {
    const remedy = `${about.remedy}; to accept the loss of the whole pool, add '${fullName(owner)}' to rollout.expendableVolumes`;
    return [{ ...about, remedy, name: fullName(owner), usedBy: [], wholeSystem: true }];
  }
  return volumes.map((volume) => ({ ...about, ...identityOf(volume, cluster) }));
}

/** Why a pool may have all copies of an object on one node. */
function weakness({ replicated, erasureCoded, failureDomain }: Pool): string | undefined {
  if (failureDomain === 'osd') return 'its failure domain is osd: all copies may be on one node';
  const spare = Math.max((replicated?.size ?? 1) - 1, erasureCoded?.codingChunks ?? 0);
  return spare > 0 ? undefined : 'it keeps only one copy of its data';
}
