import type { ShapeName } from './adopted/shapes';

/**
 * apply: flags of the kubelet and of the API server. drain, staged: the same, and a patch that only new pods see, or that
 * needs a reboot. restart: more memory.
 */
export const SETTINGS = ['apply', 'drain', 'staged', 'restart'] as const;
export type SettingsMethod = (typeof SETTINGS)[number];

export function changesSettings(method: string | undefined): method is SettingsMethod {
  return SETTINGS.some((one) => one === method);
}

/** A cluster, and what its owner wants to change. */
export interface RollRequest {
  nodes: string[];
  /** Default: their VMs are replaced. A reboot is of the first node. host: they share a host, which is drained and resumed.
   * shutdown: the whole cluster is stopped and started. history: whatever is edited, see histories/. See also `SETTINGS`. */
  method?: 'upgrade' | 'reboot' | 'kubernetes' | 'host' | 'shutdown' | 'history' | SettingsMethod;
  /** Only for histories: the cluster runs on the lab's Proxmox, with its disks on these storages. */
  storages?: {
    system: string;
    data: string;
    /** It has the hosts, nodes and releases of stack.yaml. Otherwise each of three hosts has two nodes. */
    isLarge?: true;
    /** Each VM owns its data disk until it is replaced, as after a build by an early release. */
    ownsDisks?: true;
    /** Its owner has built it in this way, without prox-ops. */
    adopted?: ShapeName;
  };
  /** Only with the method `history`: the other slot gets this Talos and becomes active, so its templates are built, too. */
  release?: string;
  /** These nodes have no VM. */
  metal?: string[];
  /** Both slots have the same releases, and only their own installers. Needs the method `upgrade`. */
  ownInstallers?: true;
  /** The nodes run Talos 1.15, which reports etcd in another way, and get a patch release of it. */
  newestTalos?: true;
  /** `linstor.alwaysEvacuate` */
  alwaysEvacuate?: true;
  /** The VMs of these nodes are resources of Proxmox HA. */
  ha?: true;
  /** Hosts start their other VMs when they boot. */
  onBoot?: true;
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
