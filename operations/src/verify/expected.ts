import type { Role } from '../runtime/contract/contract.js';

/** A planned NIC. */
export interface ExpectedNic {
  mac: string;
  /** In CIDR notation; a trunk has none. */
  address?: string;
}

export interface ExpectedNode {
  name: string;
  role: Role;
  /** 0 if it has no VM. */
  vmId: number;
  /** SMBIOS UUID, lower case. */
  uuid: string;
  address: string;
  /** In the order of the VM's configuration. */
  nics: ExpectedNic[];
  dataDisks?: { slot: number }[];
}

/** A client certificate, PEM. */
export interface HeldCertificate {
  what: string;
  pem: string;
}

/** The cluster that the stack file and the state describe. Contains no secrets. */
export interface ExpectedCluster {
  nodes: ExpectedNode[];
  /** https://VIP:6443 */
  endpoint: string;
  /** Directory of etcd snapshots. */
  snapshotDirectory: string;
  /** The last archive of `prox-ops backup`, which has an etcd snapshot, too. */
  lastBackup?: { created: string; address: string } | undefined;
  /** Whether Proxmox should back up the data disks. */
  backupDataDisks?: boolean | undefined;
  /** Certificates of clients. */
  certificates: HeldCertificate[];
  /** CAs (PEM) that must have signed the certificates of the cluster's servers. */
  authorities: { kubernetes: string; talos: string };
}
