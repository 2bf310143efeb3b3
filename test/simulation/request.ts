/** A cluster, and what its owner wants to change. */
export interface RollRequest {
  nodes: string[];
  /** Default: their VMs are replaced. A reboot is of the first node. */
  method?: 'upgrade' | 'reboot' | 'kubernetes';
  /** Workers at the same time. */
  parallel?: number;
  /** `rollout.rollback: manual` */
  manual?: true;
  /** Only for changes in place: its replacement needs a real file. */
  oneControlPlane?: true;
  /** Data disks outlive the VMs of their nodes. */
  keepsDisks?: true;
  /** The cluster has volumes in Longhorn, too: with its default policy for drains, or with this one. */
  longhorn?: true | 'always-allow';
  /** Ceph runs in the cluster, too. */
  rook?: true;
}
