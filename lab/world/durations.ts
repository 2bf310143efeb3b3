/**
 * How long emulated operations take, in milliseconds. `fastest` is for tests and demos, `realistic` for practice.
 */
export interface Durations {
  /** qmclone task of a full clone. */
  clone: number;
  /** The same of a linked clone, which copies nothing. */
  linkedClone: number;
  /** download-url task of an image. */
  download: number;
  /** Creation of a VM with import-from; also its conversion to a template. */
  templateTask: number;
  /**
   * How often Proxmox hosts report names, power state and usage to the cluster. Not shorter in tests: nothing waits for
   * it, and code that relies on the cluster's listing has to handle outdated data.
   */
  reporting: number;
  /** ACPI shutdown until the VM is stopped. */
  shutdown: number;
  /** qmdestroy task. */
  destroy: number;
  /** Power on until the Talos API answers. */
  boot: number;
  /** Machine configuration accepted until the machine runs. */
  install: number;
  /** Machine running until its etcd member is a learner. */
  etcdJoin: number;
  /** Learner until its promotion to voter. */
  etcdPromote: number;
  /** Healthy etcd, or a new configuration, until the kubelet starts the static pods. */
  staticPods: number;
  /** How long a machine without etcd keeps its place in the election for the VIP. */
  vipLease: number;
  /** Machine running until its node is Ready. */
  kubelet: number;
  /** Node Ready until its LINSTOR satellite is ONLINE. */
  satellite: number;
  /** Interval between reconciles of the Piraeus operator. */
  reconcile: number;
  /** DRBD resynchronisation, per GiB. */
  syncPerGib: number;
  /** Start of a container, and its stop from the start of the grace period. */
  podStart: number;
  podStop: number;
  /** How long Talos retries a pull from a registry that it cannot reach. */
  pullRetries: number;
  /** Reboot of the operating system. */
  reboot: number;
  /** What counts as a second of Longhorn's settings, and between reports of Rook. */
  storageSecond: number;
}

export const FASTEST: Durations = {
  clone: 40,
  linkedClone: 40,
  download: 40,
  templateTask: 20,
  reporting: 10_000,
  shutdown: 20,
  destroy: 20,
  boot: 40,
  install: 60,
  etcdJoin: 40,
  etcdPromote: 40,
  staticPods: 200,
  vipLease: 1000,
  kubelet: 60,
  satellite: 60,
  reconcile: 300,
  syncPerGib: 10,
  podStart: 100,
  podStop: 100,
  pullRetries: 3000,
  reboot: 1100,
  storageSecond: 50,
};

export const REALISTIC: Durations = {
  clone: 45_000,
  linkedClone: 1_500,
  download: 60_000,
  templateTask: 15_000,
  reporting: 10_000,
  shutdown: 12_000,
  destroy: 4_000,
  boot: 18_000,
  install: 35_000,
  etcdJoin: 8_000,
  etcdPromote: 45_000,
  staticPods: 20_000,
  vipLease: 60_000,
  kubelet: 20_000,
  satellite: 15_000,
  reconcile: 60_000,
  syncPerGib: 4_000,
  podStart: 8_000,
  podStop: 5_000,
  pullRetries: 1_200_000,
  reboot: 30_000,
  storageSecond: 1000,
};
