import { hasEnded } from '../../clients/podLife.js';
import { podsByNode } from '../../scheduler/scene.js';
import type { Departure, StorageObstacle } from '../../storage/backend.js';
import { type ClusterObjects, podsByVolume, stayingUsers } from '../../workloads/objects.js';
import { DEFAULT_POLICY, DRAIN_POLICY, isDueToMove, type BlockCause, type LonghornDrain } from './drainPolicy.js';
import {
  endsWithPod,
  longhornVolumeIdentity,
  isHealthyReplica,
  isInstanceManager,
  placeOfDisk,
  type LonghornObjects,
  type LonghornVolume,
  type Replica,
} from './objects.js';
import { REBUILD_LIMIT, type Replicas } from './replicas.js';
import { MINIMAL_FREE } from './scheduler.js';
import { attachedTo, MANUAL, STANDBY, ticketsOf } from './tickets.js';
import { named, sentence } from '../../runtime/words.js';
import { person } from '../../runtime/findings/ways.js';

/** Volumes that no drain detaches. */
export function neverDetached(node: string, objects: LonghornObjects, cluster: ClusterObjects): StorageObstacle[] {
  return attachedTo(node, objects)
    .filter(({ status }) => status?.state === 'attached')
    .flatMap((volume): StorageObstacle[] => {
      const object = `Longhorn volume ${volume.metadata.name}`;
      const { name } = longhornVolumeIdentity(volume.metadata, cluster);
      // A shared volume is attached to the node of its NFS server, which the drain moves.
      const staying = volume.spec?.accessMode === 'rwx' ? [] : stayingUsers(name, node, cluster);
      const endless = `The drain of ${node} would never end, because`;
      if (staying.length > 0) {
        const message = `${endless} ${named(staying)} keeps the ${object} attached there.`;
        const next = person(`Stop its pod on ${node} during the rollout.`);
        return [{ code: 'longhorn-stays-attached', object, message, next }];
      }
      const tickets = ticketsOf(volume, node, objects) ?? (seemsManual(volume, name, node, cluster) ? [MANUAL] : []);
      const lasting = tickets.find(({ endsWith }) => endsWith === 'owner');
      if (!lasting) return [];
      const message = `${endless} the ${object} was attached there ${lasting.purpose}.`;
      const next = person(sentence(lasting.fix));
      if (lasting === STANDBY) return [{ code: 'longhorn-standby-volume', object, message, next }];
      return [{ code: 'longhorn-attached-by-hand', object, message, next }];
    });
}

/** For a Longhorn without tickets: the volume is in maintenance mode, or no pod uses it. */
function seemsManual({ spec }: LonghornVolume, claim: string, node: string, { pods }: ClusterObjects): boolean {
  if (spec?.disableFrontend === true) return true;
  const hasManager = podsByNode(pods, [node]).some(isInstanceManager);
  return hasManager && podsByVolume(pods, [claim]).every(hasEnded);
}

/** Replicas that fail while the node is away, and that Longhorn would not rebuild. The next node waits for that. */
export function neverRebuilt(
  node: string,
  staying: Replica[],
  { deletes, isDiskKept }: Departure,
  replicas: Replicas,
): StorageObstacle[] {
  const failing = staying.filter((replica) => {
    const volume = replica.spec?.volumeName;
    return isHealthyReplica(replica) && replicas.isAttached(volume) && replicas.good(volume, [node]).length > 0;
  });
  if (failing.length > 0 && replicas.rebuildsAreOff)
    return [
      {
        code: 'longhorn-rebuilds-off',
        object: 'Longhorn',
        message: `Longhorn would never rebuild the replicas of ${node}, because its setting ${REBUILD_LIMIT} is 0.`,
        next: person('Raise this setting of Longhorn.'),
      },
    ];
  return failing.flatMap((replica): StorageObstacle[] => {
    const { volumeName = '', diskPath } = replica.spec ?? {};
    // Longhorn is set to wait for a replica on a kept disk, and creates no other one.
    const isKept = isDiskKept && !deletes(placeOfDisk(diskPath));
    if (!isKept && replicas.hasSpareNode(volumeName)) return [];
    // A new disk is empty.
    const shortage = deletes(placeOfDisk(diskPath)) ? undefined : replicas.shortage(replica);
    if (shortage)
      return [
        {
          code: 'longhorn-disk-full',
          object: `Longhorn volume ${volumeName}`,
          message: `Longhorn would never rebuild the replica of ${volumeName} on ${node}, because only ${Math.floor(shortage.free)} % of its disk is free. It needs more than ${shortage.needed} %.`,
          next: person(`Free space on that disk, enlarge it, or lower Longhorn's setting ${MINIMAL_FREE}.`),
        },
      ];
    if (replicas.isAllowed(replica)) return [];
    return [
      {
        code: 'longhorn-scheduling-off',
        object: `Longhorn volume ${volumeName}`,
        message: `Longhorn would never rebuild the replica of ${volumeName} on ${node}, because scheduling is disabled for its disk or node.`,
        next: person(`Enable scheduling for ${node} and its disks in Longhorn, or move the replica to another node.`),
      },
    ];
  });
}

/** Replicas for which Longhorn never allows the drain. */
export function neverReleased(
  node: string,
  { fates, policy }: LonghornDrain,
  replicas: Replicas,
  cluster: ClusterObjects,
): StorageObstacle[] {
  // Two replicas of one volume may be on two disks of the node.
  const blocking = new Map(fates.flatMap((one) => (one.fate === 'blocks' ? [[one.volume, one] as const] : [])));
  return [...blocking].flatMap(([volume, one]): StorageObstacle[] => {
    const { name } = longhornVolumeIdentity({ ...one.replica.metadata, name: volume }, cluster);
    if (endsWithPod(name, cluster)) return [];
    const object = `Longhorn volume ${volume}`;
    const endless = `The drain of ${node} would never end, because`;
    if (isDueToMove(one)) {
      const [cause, fix] = describeBlock(one.why, name);
      const message = `${endless} Longhorn's ${DRAIN_POLICY} is ${policy}, and ${cause}.`;
      return [{ code: 'longhorn-no-target', object, message, next: person(sentence(fix)) }];
    }
    // A volume without other replicas is a last copy, and is reported as that.
    const others = replicas.good(volume, [node]).map(({ spec }) => spec?.nodeID ?? '');
    if (others.length === 0 || !others.every((other) => replicas.isCordonedByOwner(other))) return [];
    const message = `${endless} the volume ${name} is in use, and Longhorn does not count its replicas on cordoned nodes.`;
    return [
      {
        code: 'longhorn-replicas-cordoned',
        object,
        message,
        next: person(`Uncordon ${named(others)}, or stop its workload.`),
      },
    ];
  });
}

/** Why a replica of the volume keeps its node from being drained, and what to do, as clauses. */
export function describeBlock(why: BlockCause, volume: string): [cause: string, fix: string] {
  const otherPolicy = `set Longhorn's ${DRAIN_POLICY} to ${DEFAULT_POLICY}`;
  const secondReplica = 'give the volume a healthy replica on another node that is not cordoned';
  const texts: Record<BlockCause, [cause: string, fix: string]> = {
    'strict-local': [`the replica of ${volume} cannot move (dataLocality: strict-local)`, otherPolicy],
    faulted: [`${volume} has no healthy replica to copy`, `salvage or delete the volume, or ${otherPolicy}`],
    'rebuilds off': [
      `the replica of ${volume} cannot move while ${REBUILD_LIMIT} is 0`,
      `raise that limit, or ${otherPolicy}`,
    ],
    'no target': [
      `no other node can take the replica of ${volume}`,
      `${otherPolicy}, or add a node whose disk has the room, the tags and the zone that the volume needs`,
    ],
    'last replica': [`the node has the last replica of ${volume}`, secondReplica],
    'used elsewhere': [
      `another node uses the last replica of ${volume}`,
      `stop the volume's workload, or ${secondReplica}`,
    ],
  };
  return texts[why];
}
