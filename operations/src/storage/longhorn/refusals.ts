import type { Pod } from '../../clients/kubernetesObjects.js';
import { hasEnded } from '../../clients/podLife.js';
import type { Departure, StorageObstacle } from '../backend.js';
import { type ClusterObjects, stayingUsers, uses } from '../../workloads/objects.js';
import { identify, isGood, placeOfDisk, type LonghornObjects, type LonghornVolume } from './objects.js';
import { MINIMAL_FREE, REBUILD_LIMIT, type Replicas } from './replicas.js';
import { named } from '../../runtime/words.js';
import { person } from '../../runtime/ways.js';

/** Volumes that no drain detaches. Longhorn keeps the budget of a node's instance manager while one is attached there. */
export function neverDetached(node: string, objects: LonghornObjects, cluster: ClusterObjects): StorageObstacle[] {
  return objects.volumes
    .filter(({ status }) => status?.state === 'attached' && status.currentNodeID === node)
    .flatMap((volume): StorageObstacle[] => {
      const object = `Longhorn volume ${volume.metadata.name}`;
      const { name } = identify(volume.metadata, cluster);
      // A shared volume is attached to the node of its NFS server, which the drain moves.
      const staying = volume.spec?.accessMode === 'rwx' ? [] : stayingUsers(name, node, cluster);
      const endless = `The drain of ${node} would never end, because`;
      if (staying.length > 0) {
        const message = `${endless} ${named(staying)} keeps the ${object} attached there.`;
        const next = person(`Stop its pod on ${node} during the rollout.`);
        return [{ code: 'longhorn-stays-attached', object, message, next }];
      }
      if (!isAttachedByHand(volume, name, objects, cluster)) return [];
      const message = `${endless} the ${object} was attached there manually.`;
      return [
        { code: 'longhorn-attached-by-hand', object, message, next: person("Detach it in Longhorn's web interface.") },
      ];
    });
}

/** Backups and clones attach a volume without a pod, too, but only for a while. Its tickets show who has attached it. */
function isAttachedByHand(
  { metadata, spec, status }: LonghornVolume,
  claim: string,
  { attachments }: LonghornObjects,
  { pods }: ClusterObjects,
): boolean {
  const attachment = attachments.find((one) => one.metadata.name === metadata.name);
  if (attachment)
    return Object.values(attachment.spec?.attachmentTickets ?? {}).some(({ type }) => type === 'longhorn-api');
  if (spec?.disableFrontend === true) return true;
  const isManager = (pod: Pod): boolean =>
    pod.metadata.labels?.['longhorn.io/component'] === 'instance-manager' &&
    pod.spec?.nodeName === status?.currentNodeID;
  return pods.some(isManager) && !pods.some((pod) => !hasEnded(pod) && uses(pod, claim));
}

/** Replicas that fail while the node is away, and that Longhorn would not rebuild. The next node waits for that. */
export function neverRebuilt(
  node: string,
  { deletes, keepsDataDisk }: Departure,
  replicas: Replicas,
): StorageObstacle[] {
  const failing = replicas.on(node).filter((replica) => {
    const volume = replica.spec?.volumeName;
    return isGood(replica) && replicas.isAttached(volume) && replicas.good(volume, [node]).length > 0;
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
    const isKept = keepsDataDisk && !deletes(placeOfDisk(diskPath));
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

/** With the drain policy block-for-eviction, the drain ends only when every replica has moved to another node. */
export function neverEvicted(node: string, replicas: Replicas): StorageObstacle[] {
  return replicas
    .volumesOn(node)
    .filter((volume) => !replicas.mayShareNodes(volume) && !replicas.hasSpareNode(volume))
    .map((volume) => ({
      code: 'longhorn-no-target',
      object: `Longhorn volume ${volume}`,
      message: `The drain of ${node} would never end, because Longhorn's node-drain-policy is block-for-eviction, and no other node can take the replica of ${volume}.`,
      next: person("Set Longhorn's node-drain-policy to block-if-contains-last-replica, or add a node with a disk."),
    }));
}
