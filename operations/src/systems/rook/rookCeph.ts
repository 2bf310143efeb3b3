import { type VolumeClaim, type Budget, namespacedName, type Pod } from '../../clients/kubernetesObjects.js';
import { isServing } from '../../clients/podLife.js';
import {
  type Departure,
  type DrainHold,
  type LastCopy,
  type Notice,
  type Quorum,
  type StorageObstacle,
  type Rebuild,
  type StorageReader,
  type VolumeCopies,
} from '../../storage/backend.js';
import {
  curesOf,
  endsByItself,
  isAcceptable,
  isHarmless,
  isUnknown,
  lacksCopies,
  meaningOf,
  type ReportedCode,
} from '../../storage/cephCodes.js';
import { boundName } from '../../runtime/findings/lossNames.js';
import { type ClusterObjects, machineOf } from '../../workloads/objects.js';
import {
  type CephCluster,
  cephOn,
  type CephOnNode,
  crashes,
  dataDirectoryOf,
  idOf,
  MONITOR,
  OSD,
  whyStatusIsOutdated,
  purgeCommand,
} from './daemons.js';
import {
  blockingCodes,
  FIND_OUT_WHY,
  cephHealth,
  isExternal,
  leftToRecover,
  reportedCodes,
  unexplainedHealth,
  withMessage,
} from './health.js';
import { isOsdHeld, readHold, type RookHold, UNTIL_ROOK_NOTICES } from './holds.js';
import { copiesOf, type PoolOwner, unsafePool } from './pools.js';
import type { FindingDetails } from '../../runtime/findings/finding.js';
import { sentence } from '../../runtime/words.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import { person } from '../../runtime/findings/ways.js';

export const NAME = 'Rook-Ceph';

/**
 * Ceph restores the data of a lost OSD from other hosts. Data is lost only when a pool has one copy or may keep all
 * copies on one host, when the other copies are incomplete, or when the node runs the only monitor. An OSD whose disk
 * is kept returns with its data: Rook finds it again, and sets noout while its node is cordoned.
 * `StorageSystem` in backend.ts explains each member of the result.
 * @param idle a stand-in pod for each workload that has none now.
 */
export const readRook: StorageReader = async ({ view }, cluster, idle) => {
  const [clusters, budgets, ...owners] = await Promise.all([
    view.list<CephCluster>('/apis/ceph.rook.io/v1/cephclusters'),
    view.list<Budget>('/apis/policy/v1/poddisruptionbudgets'),
    view.list<PoolOwner>('/apis/ceph.rook.io/v1/cephblockpools'),
    view.list<PoolOwner>('/apis/ceph.rook.io/v1/cephfilesystems'),
    view.list<PoolOwner>('/apis/ceph.rook.io/v1/cephobjectstores'),
  ]);
  const own = clusters.filter((ceph) => !isExternal(ceph));
  const pools = owners.flat();
  // A hold is the reason why Rook's budgets allow no eviction of an OSD now.
  const holds = new Map(
    await Promise.all(
      own.map(async (ceph) => [ceph, await readHold(view.session.kubernetes, ceph, budgets, cluster.pods)] as const),
    ),
  );
  const clustersOn = (node: string, away?: readonly string[]): CephOnNode[] =>
    own.map((ceph) => cephOn(node, ceph, cluster, away));
  return {
    name: NAME,
    copies: (node) =>
      clustersOn(node).flatMap(({ osds }) =>
        osds.here.map((osd) => ({ volume: `OSD ${idOf(osd)}`, bytes: 0, place: 'device' })),
      ),
    volumes: () => own.flatMap((ceph) => volumes(ceph, pools, cluster)),
    directories: () => clusters.map(dataDirectoryOf),
    quorums: () => own.map((ceph) => quorumOf(ceph, cluster)),
    drainHold: (pod) => {
      const ceph = own.find(({ metadata }) => metadata.namespace === pod.metadata.namespace);
      return ceph && drainHold(pod, holds.get(ceph));
    },
    lastCopies: (node, away) => clustersOn(node, away).flatMap((onNode) => lastCopies(onNode, pools, cluster)),
    obstacles: (node, { others }) =>
      clustersOn(node, others).flatMap((onNode) => obstacles(onNode, holds.get(onNode.ceph))),
    refusals: (node, departure) => clustersOn(node).flatMap((onNode) => refusals(onNode, departure, idle)),
    notices: (node, departure) => clustersOn(node).flatMap((onNode) => deletedOsds(onNode, departure)),
    warnings: clusters.flatMap((ceph) => (isExternal(ceph) ? externalWarnings : harmlessWarnings)(ceph)),
    left: () => Object.fromEntries(own.flatMap((ceph) => Object.entries(holds.get(ceph)?.left ?? leftToRecover(ceph)))),
    rebuilds: (node) => clustersOn(node).flatMap((onNode) => rebuilds(onNode, cluster.pods)),
  };
};

/** Whether Ceph's own daemons keep their data on this claim. */
export function keepsCephData({ metadata }: VolumeClaim): boolean {
  const { labels = {} } = metadata;
  return labels['ceph.rook.io/DeviceSet'] !== undefined || labels['app'] === MONITOR;
}

function poolsIn({ metadata: { namespace } }: CephCluster, pools: PoolOwner[]): PoolOwner[] {
  return pools.filter(({ metadata }) => metadata.namespace === namespace);
}

/** The disk of a portable OSD is a volume that follows its pod. */
function isOnOwnDisk({ metadata }: Pod): boolean {
  return metadata.labels?.['portable'] !== 'true';
}

function volumes(ceph: CephCluster, pools: PoolOwner[], cluster: ClusterObjects): VolumeCopies[] {
  const names = cluster.nodes.map(({ metadata }) => metadata.name);
  const nodes = names.filter((node) => cephOn(node, ceph, cluster).osds.here.some(isOnOwnDisk));
  return nodes.length === 0 ? [] : poolsIn(ceph, pools).flatMap((owner) => copiesOf(owner, nodes));
}

function quorumOf(ceph: CephCluster, cluster: ClusterObjects): Quorum {
  const nodes = cluster.nodes.flatMap(({ metadata: { name } }) =>
    cephOn(name, ceph, cluster).monitors.here.map(() => name),
  );
  return { object: `Ceph cluster ${namespacedName(ceph)}`, member: 'monitor', nodes };
}

function drainHold(pod: Pod, hold: RookHold | undefined): DrainHold | undefined {
  if (pod.metadata.labels?.['app'] !== OSD) return undefined;
  return hold && isOsdHeld(pod, pod.spec?.nodeName, hold) ? hold : UNTIL_ROOK_NOTICES;
}

function lastCopies(onNode: CephOnNode, pools: PoolOwner[], cluster: ClusterObjects): LastCopy[] {
  const { ceph, node, osds, monitors } = onNode;
  const name = namespacedName(ceph);
  const about = {
    name,
    uid: ceph.metadata.uid,
    machine: machineOf(node, cluster),
    object: `Ceph cluster ${name}`,
    usedBy: [],
    wholeSystem: true as const,
  };
  const found: LastCopy[] = [];
  if (monitors.here.length > 0 && !monitors.elsewhere.some(isServing))
    found.push({
      ...about,
      why: `its only working monitor is on ${node}: without the monitor's database no data of this cluster can be read`,
      next: person('Run three monitors (spec.mon.count).'),
      place: { path: dataDirectoryOf(ceph) },
    });
  if (osds.here.length === 0) return found;
  const incomplete = whyIncomplete(onNode);
  if (incomplete !== undefined)
    found.push({
      ...about,
      why: `${node} has OSDs, and the copies on other nodes may be incomplete: ${incomplete.found}`,
      next: person(sentence(incomplete.cure ?? 'wait until Ceph has recovered')),
      place: 'device',
    });
  return [...found, ...poolsIn(ceph, pools).flatMap((owner) => unsafePool(node, owner, cluster))];
}

/** Only one host may be away. Rook allows no eviction on the others while it drains one, or while data is incomplete. */
function obstacles(onNode: CephOnNode, hold: RookHold | undefined): StorageObstacle[] {
  const { ceph, node, osds } = onNode;
  if (osds.here.length === 0) return withoutMajority(onNode);
  const incomplete = whyIncomplete(onNode);
  const found: StorageObstacle[] = [];
  if (incomplete) {
    const because = `the Ceph cluster ${namespacedName(ceph)} may lack copies on other nodes (${incomplete.found})`;
    found.push(obstacle(onNode, incomplete.found, because, incomplete.cure));
  }
  if (hold && osds.here.some((osd) => isOsdHeld(osd, node, hold))) {
    const { cause, reason, fix } = hold;
    if (cause === 'OSDs down') found.push({ code: 'rook-drains-other-host', ...waitsFor(onNode, reason, reason) });
    else if (!incomplete) found.push(obstacle(onNode, reason, reason, cause === 'needs repair' ? fix : undefined));
  }
  return [...found, ...withoutMajority(onNode)];
}

/** @param cure undefined if waiting helps. */
function obstacle(onNode: CephOnNode, found: string, because: string, cure: string | undefined): StorageObstacle {
  if (cure === undefined) return { code: 'rook-recovering', ...waitsFor(onNode, found, because) };
  return {
    code: 'rook-needs-repair',
    object: `Ceph cluster ${namespacedName(onNode.ceph)}`,
    found,
    message: `${onNode.node} cannot leave, because ${because}.`,
    next: person(sentence(cure)),
  };
}

function waitsFor({ ceph, node }: CephOnNode, found: string, because: string): FindingDetails & { temporary: true } {
  const message = `${node} cannot leave yet, because ${because}.`;
  return { object: `Ceph cluster ${namespacedName(ceph)}`, found, message, temporary: true };
}

function withoutMajority({ ceph, node, monitors }: CephOnNode): StorageObstacle[] {
  const { here, elsewhere } = monitors;
  const [working, all] = [elsewhere.filter(isServing).length, monitors.all.length];
  // `elsewhere` lacks the monitors of the nodes that are away together with this one.
  const leaveTogether = all > here.length + elsewhere.length;
  if (here.length === 0 || all === 1 || working > all / 2) return [];
  return [
    {
      code: 'rook-quorum-lost',
      object: `Ceph cluster ${namespacedName(ceph)}`,
      message: `The Ceph cluster ${namespacedName(ceph)} would stop while ${node} is away. ${working} of its ${all} monitors would work, which is no majority.`,
      next: person(
        leaveTogether
          ? 'Move a node with a monitor to another host.'
          : 'Run three monitors (spec.mon.count), and repair those that do not work.',
      ),
    },
  ];
}

function refusals(onNode: CephOnNode, departure: Departure, idle: readonly Pod[]): StorageObstacle[] {
  const { ceph, node, osds } = onNode;
  const object = `Ceph cluster ${namespacedName(ceph)}`;
  // If the data disk is kept, `obstacles` reports the lost majority.
  const found = departure.isDiskKept ? [] : withoutMajority(onNode);
  if (osds.here.length === 0) return found;
  const crashing = osds.elsewhere.filter(crashes);
  if (crashing.length > 0)
    found.push({
      code: 'rook-osd-crashes',
      object,
      message: `${node} cannot leave, because OSD ${crashing.map(idOf).join(', ')} of the ${object} crashes on another node.`,
      next: person(`Repair it. Only if its disk is gone: ${purgeCommand(ceph, crashing)}`),
    });
  if (departure.deletes('device') && reportedCodes(ceph).some(({ code }) => code === 'PG_AVAILABILITY'))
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

/** Rook does not replace an OSD whose disk is gone. */
function deletedOsds(
  { ceph, node, osds: { here } }: CephOnNode,
  { deletes, returns, isDiskReattached }: Departure,
): Notice[] {
  const osds = here.filter(isOnOwnDisk);
  if (osds.length === 0 || !deletes('device')) return [];
  const subject = `OSD ${osds.map(idOf).join(', ')} of the Ceph cluster ${namespacedName(ceph)}`;
  const [outcome, when] = isDiskReattached
    ? [
        `may not start again. The data disk of ${node} follows it to the other host, but prox-ops does not check that the OSD returns`,
        'If it does not start on the new VM, no other node is changed until you have purged it. To do that',
      ]
    : [
        `will never start again, because its disk is deleted with the VM of ${node}`,
        'No other node is changed until you have purged it. When the VM is deleted',
      ];
  return [
    {
      code: 'rook-osd-lost',
      object: `Ceph cluster ${namespacedName(ceph)}`,
      message: `${subject} ${outcome}.`,
      next: person(
        `${when}, run: ${purgeCommand(ceph, osds)}${returns ? `\nThen restart Rook's operator, which creates a new OSD, and run: ${proxOps('roll')}` : ''}`,
      ),
      consent: osds.map((osd) => boundName(`${ceph.metadata.namespace}/osd.${idOf(osd)}`, node, uuidOf(osd))),
    },
  ];
}

/** Ceph gives the number of a purged OSD to the next one. */
function uuidOf({ spec }: Pod): string | undefined {
  return spec?.containers?.flatMap(({ env = [] }) => env).find(({ name }) => name === 'ROOK_OSD_UUID')?.value;
}

function externalWarnings(ceph: CephCluster): Notice[] {
  const codes = reportedCodes(ceph).filter(({ isMuted }) => !isMuted);
  if (codes.length === 0 || blockingCodes(ceph, []).length > 0) return [];
  const found = [cephHealth(ceph), ...codes.map(withMessage)].join(', ');
  const message = `The external Ceph cluster ${namespacedName(ceph)} reports ${found}. That does not stop the rollout, because no node holds its data.`;
  const next = person('To see why: ceph health detail');
  return [{ code: 'rook-external-warns', object: `Ceph cluster ${namespacedName(ceph)}`, found, message, next }];
}

function harmlessWarnings(ceph: CephCluster): Notice[] {
  const codes = reportedCodes(ceph).filter((one) => isHarmless(one) && !one.isMuted);
  if (codes.length === 0) return [];
  const found = codes.map(withMessage).join(', ');
  const message = `The Ceph cluster ${namespacedName(ceph)} warns of ${found}. That does not stop the rollout, because it is not about its copies.`;
  const next = person(`If it lasts: ${curesOf(codes)}. To hide a warning: ceph health mute CODE`);
  return [{ code: 'rook-warns', object: `Ceph cluster ${namespacedName(ceph)}`, found, message, next }];
}

/** Ceph reports its own progress as the share of objects that are degraded. Its status may be a minute old. */
function rebuilds({ ceph, osds, monitors }: CephOnNode, pods: Pod[]): Rebuild[] {
  const daemons = [...osds.here, ...monitors.here];
  if (daemons.length === 0) return [];
  const down = daemons.filter((pod) => !isServing(pod)).map((pod) => `${namespacedName(pod)} is not Ready`);
  const codes = reportedCodes(ceph).filter((one) => !isAcceptable(one));
  const states = [down, whyStatusIsOutdated(ceph, pods) ?? [], codes.map(withMessage)].flat();
  return states.map((state) => ({ copy: `Ceph cluster ${namespacedName(ceph)}`, state, bytes: 0 }));
}

interface MissingCopies {
  found: string;
  /** What the owner must do, as a clause. Absent: waiting helps. */
  cure?: string;
}

/**
 * The drain stops this node's OSDs, so Ceph reports degraded data. That is expected while every other OSD works,
 * because a replacement starts only when no other node's copies are missing.
 */
function whyIncomplete({ ceph, osds: { here, elsewhere } }: CephOnNode): MissingCopies | undefined {
  const down = elsewhere.filter((pod) => !isServing(pod));
  if (down.length > 0) return { found: `${down.map(namespacedName).join(', ')} not Ready` };
  const old = whyStatusIsOutdated(ceph, [...here, ...elsewhere]);
  if (old !== undefined) return { found: old };
  const isDrained = here.some((pod) => !isServing(pod));
  const counts = (one: ReportedCode): boolean => {
    // An unknown warning fails the health check, where the owner can accept it.
    if (isUnknown(one)) return one.isError && !one.isMuted;
    if (!isDrained) return lacksCopies(one);
    // Our own stopped OSDs now cause missing copies. So only damage counts, or an error that waiting does not end.
    return meaningOf(one.code).danger === 'damaged copies' || (one.isError && lacksCopies(one) && !endsByItself(one));
  };
  const codes = reportedCodes(ceph).filter(counts);
  const lasting = codes.filter((one) => !endsByItself(one));
  if (codes.length > 0)
    return { found: codes.map(withMessage).join(', '), ...(lasting.length > 0 && { cure: curesOf(lasting) }) };
  const health = unexplainedHealth(ceph);
  if (health === undefined) return undefined;
  // While a drain moves Rook's pods, its operator may get no answer from Ceph.
  return { found: health, ...(!isDrained && { cure: FIND_OUT_WHY }) };
}
