import { settingValue, type LonghornObjects, type LonghornVolume } from './objects.js';

/** Why a volume is attached. Longhorn keeps the budget of a node's instance manager while one is attached there. */
export interface TicketKind {
  /** `drain`: with the pod that the drain evicts. `work`: when Longhorn has finished. `owner`: only the owner ends it. */
  endsWith: 'drain' | 'work' | 'owner';
  /** Follows "attached". */
  purpose: string;
  /** What to do if it does not end, as a clause. */
  fix: string;
}

const work = (purpose: string, fix: string): TicketKind => ({ endsWith: 'work', purpose, fix });
const IN_LONGHORN = "see in Longhorn's web interface why";

export const MANUAL: TicketKind = {
  endsWith: 'owner',
  purpose: 'manually',
  fix: "detach it in Longhorn's web interface",
};
export const FOR_REBUILD = work(
  'to rebuild a replica',
  `${IN_LONGHORN} the rebuild does not advance. It may wait for others (concurrent-replica-rebuild-per-node-limit)`,
);

/** All types of attachment ticket in Longhorn 1.12. */
const TICKETS: Readonly<Record<string, TicketKind>> = {
  'csi-attacher': { endsWith: 'drain', purpose: 'for a pod', fix: 'stop the pod that uses the volume' },
  'share-manager-controller': {
    endsWith: 'drain',
    purpose: 'for its NFS server',
    fix: "see why its share manager's pod does not move",
  },
  'longhorn-api': MANUAL,
  'snapshot-controller': work('for a snapshot', `${IN_LONGHORN} the snapshot is not finished`),
  'backup-controller': work('for a backup', 'wait for the backup, or delete it in Longhorn'),
  'volume-clone-controller': work('for a clone', 'wait for the clone, or delete it'),
  'salvage-controller': work('to salvage its replicas', `${IN_LONGHORN} the volume is faulted`),
  'volume-restore-controller': work('to restore a backup', `${IN_LONGHORN} the restore does not advance`),
  'volume-eviction-controller': work('to move a replica', FOR_REBUILD.fix),
  'volume-expansion-controller': work('to expand it', `${IN_LONGHORN} the expansion does not end, or cancel it`),
  'bim-ds-controller': work('to export a backing image', 'wait for the backing image, or delete it'),
  'volume-rebuilding-controller': FOR_REBUILD,
};

/** Its restore never ends, and Longhorn refuses to detach it. */
export const STANDBY: TicketKind = {
  endsWith: 'owner',
  purpose: 'as a standby volume',
  fix: 'activate the standby volume in Longhorn, or delete it and create it again from its backup afterwards',
};

/** With this setting, Longhorn deletes a manual ticket when its node is cordoned. */
const DETACHES_ITSELF = 'detach-manually-attached-volumes-when-cordoned';

/** The volumes whose engine is on the node. */
export function attachedTo(node: string, { volumes }: LonghornObjects): LonghornVolume[] {
  return volumes.filter(({ status }) => status?.state !== 'detached' && status?.currentNodeID === node);
}

/** What keeps the volume attached to the node. Undefined for a Longhorn without tickets. */
export function ticketsOf(
  volume: LonghornVolume,
  node: string,
  { attachments, settings }: LonghornObjects,
): TicketKind[] | undefined {
  const attachment = attachments.find(({ metadata }) => metadata.name === volume.metadata.name);
  if (!attachment) return undefined;
  return Object.values(attachment.spec?.attachmentTickets ?? {})
    .filter(({ nodeID = node }) => nodeID === node)
    .map(({ type = '' }) => {
      if (type === 'volume-restore-controller' && volume.spec?.Standby === true) return STANDBY;
      if (type === 'longhorn-api' && settingValue(settings, DETACHES_ITSELF) === 'true')
        return { ...MANUAL, endsWith: 'drain' };
      // Nothing shows that a type of a later Longhorn never ends, or that waiting helps.
      return (
        TICKETS[type] ?? { endsWith: 'drain', purpose: `for ${type}`, fix: `${IN_LONGHORN} the volume is attached` }
      );
    });
}
