/* The causes that the diagnosis knows. Scripts decide by their kinds, so a released one never changes. */

/** In the order in which things are put right: each needs those before it. */
export const LAYERS = ['proxmox', 'host', 'vm', 'disks', 'power', 'talos', 'etcd', 'kubernetes', 'storage'] as const;
export type SystemLayer = (typeof LAYERS)[number];

/** What a machine needs from outside. A new VM, a restart or another release would wait for it just the same. */
export const OUTSIDE_KINDS = ['no gateway', 'no name server', 'no time', 'no registry'] as const;
export type OutsideKind = (typeof OUTSIDE_KINDS)[number];

export type NodeKind =
  | `host ${'changed' | 'statistics' | 'removed' | 'lost' | 'offline' | 'silent'}`
  | `vm ${'changed' | 'missing' | 'paused' | 'hibernates' | 'stopped' | 'in backup'}`
  | `disk ${'changed' | 'lost'}`
  | `${'storage' | 'volume'} unavailable`
  | 'storage full'
  | 'etcd too old'
  | `release ${'does not boot' | 'reverted'}`
  | 'other address'
  | 'other authorities'
  | 'no configuration'
  | OutsideKind
  | 'machine silent'
  | 'talos silent'
  | 'etcd member down'
  | 'api server down'
  | 'unregistered'
  | 'leftover node'
  | 'not ready'
  | 'pressure';

export type ClusterKind =
  | 'proxmox silent'
  | 'token refused'
  | `certificate ${'authority' | 'name' | 'time'}`
  | 'no quorum'
  | 'no third vote'
  | 'clock wrong'
  | 'certificates expired'
  | 'state outdated'
  | 'machines silent'
  | 'etcd quorum lost'
  | 'etcd lost'
  | 'etcd full'
  | 'etcd nearly full'
  | 'no leader'
  | 'api refuses'
  | 'api silent';

export type StorageKind =
  | 'linstor silent'
  | `satellite ${'offline' | 'flagged' | 'leftover'}`
  | 'split brain'
  | `replicas ${'disconnected' | 'syncing'}`
  | 'replica failed';

export type CauseKind = NodeKind | ClusterKind | StorageKind;
