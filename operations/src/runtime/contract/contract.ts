import type { DiskRecord, DiskFate } from './diskTerms.js';
import type { Progress } from './progress.js';
import type { OwnCheck } from './ownCheckDefinition.js';
import type { NodePermission } from './permission.js';

/**
 * Inputs of the leave and join steps. All of it is plain data, stored in the stack's state: it must be enough to drain
 * the node after the program that created it has changed or is gone.
 */

export type Role = 'controlplane' | 'worker';

/** The planned node. The identity check compares the running machine with it. */
export interface NodeTarget extends DiskRecord {
  /** Kubernetes node name, host name, VM name and LINSTOR node name. */
  name: string;
  /** The VM's name when it differs from the node's, as for an adopted VM. */
  vmName?: string;
  role: Role;
  /** It has no VM: `vmId` is 0, `host` is empty, and Proxmox is never asked about it. It keeps all its disks. */
  metal?: true;
  vmId: number;
  /** SMBIOS system UUID, lower case. */
  uuid: string;
  /** Proxmox host of the VM. */
  host: string;
  /** The host that the stack file names, if Proxmox has migrated the VM away from it. */
  home?: string;
  /** Machine API and kubelet address. */
  address: string;
  /** Further addresses of the node that its etcd member may advertise instead of `address`. */
  etcdAddresses?: string[];
  /** Whether the node has disks for LINSTOR: then its satellite must be online before the join is complete. */
  satellite?: boolean;
  /** The slots of its data disks, see `keyOf`. Absent: only scsi1, or none. */
  dataSlots?: number[];
}

/** How to reach the cluster. The two configs are secrets: never printed, on disk only as files of mode 0600. */
export interface ClusterAccess {
  clusterName: string;
  /** See `ownerHash`. Absent in what a release before 0.8.0 has stored. */
  owner?: string;
  /** YAML text. */
  kubeconfig: string;
  /** YAML text, with endpoints. */
  talosconfig: string;
  /** Addresses of all control planes, in order. */
  controlPlanes: string[];
  /** https://host:8006; the API token comes from the environment or `proxmoxToken`, never from here. */
  proxmoxEndpoint: string;
  /** USER@REALM!ID=UUID */
  proxmoxToken: string;
  /** Absent: no LINSTOR in this cluster. */
  linstor?: LinstorAccess;
  /** The only control plane is being replaced. Then requests to the Kubernetes API are not repeated. */
  down?: true;
}

export interface LinstorAccess {
  /**
   * Base URL of the controller's REST API; absent: found in the cluster by namespace and selector through a
   * port-forward.
   */
  url?: string;
  namespace: string;
  selector: string;
  /** Name of the secret with the client certificate, in `namespace`, of a controller with TLS. */
  clientSecret?: string;
}

/** All durations in seconds. */
export interface Settings {
  linstorGuardEnabled: boolean;
  /** The guarded storage pool. */
  linstorStoragePool: string;
  /** The pool that was guarded when the node joined, if the stack file names another one now. Both are guarded. */
  linstorFormerPool?: string;
  /** Replicas are moved away even if their disk is kept. */
  alwaysEvacuate?: true;
  linstorEvacuationTimeout: number;
  linstorSettleTimeout: number;
  drainTimeout: number;
  /** Attempts to drain a node before it is uncordoned and the run stops. */
  drainAttempts: number;
  /** Evict pods that no controller will recreate. */
  evictUnmanagedPods: boolean;
  /** Volumes whose last copy may be deleted with a node's VM: names, patterns or storage classes. Absent: none. */
  expendableVolumes?: string[];
  /**
   * CSI drivers that prox-ops does not know, whose volumes are safe when a node's VM is replaced: they are not on the
   * node, or on its kept data disk. Absent: none.
   */
  safeDrivers?: string[];
  /** A patch may put a raw volume on the system disk. Used for machines that cannot be asked. */
  rawVolumeOnSystemDisk?: true;
  /** By node: the directories that its machine configuration mounts from a data disk. Only a run sets this. */
  dataMounts?: Record<string, string[]>;
  /** Codes of Ceph's warnings that do not stop a rollout. Absent: only the harmless ones. */
  acceptedCephWarnings?: string[];
  /** The user's own checks. Absent: none. */
  checks?: OwnCheck[];
  /** Where their commands run. Absent: in the current directory. */
  checkDirectory?: string;
  /** What may be missing after a change: NAMESPACE/WORKLOAD, NODE:NAME of a device or CSI driver, or node/NAME. */
  acceptMissing?: string[];
  /**
   * Nodes whose VM no longer exists, by Proxmox's answer, like those of a lost host. They do not wait for each other, because
   * their return takes nothing away. Only a run sets this.
   */
  goneNodes?: string[];
  /** PodDisruptionBudgets, as NAMESPACE/NAME, whose operator moves the pods of a cordoned node. Absent: none. */
  operatorBudgets?: string[];
  /** From the start of the VM until the node is Ready. */
  nodeReadyTimeout: number;
  /** etcd: member back as a healthy voter. */
  etcdTimeout: number;
  /** Directory for etcd snapshots (0700, files 0600). */
  snapshotDirectory: string;
  /** Health checks after a join: overall, one check, consecutive passes, tries. */
  healthTimeout: number;
  healthCheckTimeout: number;
  healthPasses: number;
  healthTries: number;
  /** Reboots through Talos for a stalled join. */
  maxRemediations: number;
  rebootMode: 'default' | 'powercycle' | 'force';
  /** Namespace of the lease. */
  leaseNamespace: string;
  /** Image of the network probe (agnhost). Absent: no probe. */
  probeImage?: string;
  /**
   * How long an evacuation waits for a LINSTOR controller that does not answer: the drain may have just moved the
   * controller's pod. Absent: the default.
   */
  linstorReachTimeout?: number;
  /** Only a run has them here, and a direct `pulumi up` in `NextMachine`. They follow the current stack file, so they are not stored. */
  bootNeeds?: BootNeed[];
}

/** Servers of which one must answer while these nodes boot. */
export interface BootNeed {
  what: 'names' | 'time' | 'images';
  /** Its key in the stack file. */
  setting: string;
  servers: { host: string; port: number }[];
  nodes: string[];
  /** They are mirrors, and Talos asks the registry itself if none answers. */
  hasFallback?: true;
}

export interface ReleaseTarget {
  /** v1.12.0 */
  talos: string;
  /** v1.34.1 */
  kubernetes: string;
  /** Schematic id, or an own installer: see `isOwnInstaller`. */
  schematic: string;
}

/** Inputs common to every lifecycle resource. */
export interface LifecycleInputs {
  node: NodeTarget;
  access: ClusterAccess;
  settings: Settings;
  release: ReleaseTarget;
  /** Output of the VM resource. When it changes, the VM is replaced, and all lifecycle steps with it. */
  vm: string;
  /**
   * Only in `turn`. Absent for a VM from an older version, whose deletion also destroys unreferenced disks in Proxmox.
   */
  deletesOnlyItself?: true;
  /** Only in `turn`: the `configurationDigest` of the node's machine configuration. Only the inputs have the latest one. */
  configurationDigest?: string;
  /** The operator installs the network: a first build does not wait until the nodes are Ready. */
  ownCni?: boolean;
}

export type { LifecycleStep } from './table.js';

/** The run that a step belongs to: its identity, clock, output and stop signal. */
export interface StepContext {
  /** Identifies this run in the lease. */
  runId: string;
  /** `user@host:pid`, as shown to the operator and written into the lease. */
  holder: string;
  clock: Clock;
  report: (progress: Progress) => void;
  signal: AbortSignal;
  /** Default: a replacement, whose guards are the strictest. The engine does not say which change a join belongs to. */
  change: StepChange;
  /** Workers that this run replaces as a batch: it drains them one after the other. Absent: one node at a time. */
  batch?: readonly string[];
  /** The Proxmox host that this run drains or resumes. `batch` has its nodes, of any role. */
  host?: string;
  /** The command for which remedies are worded. Absent: as the run context says. */
  command?: string;
  /** What the confirmed plan allows for the node. Absent: as the run context says. */
  permission?: NodePermission | undefined;
  /** Absent: as long as the run context says, or not at all. */
  watch?: Watch;
  /** The node that the run changes next. Absent: as the run context says. */
  nextNode?: string | undefined;
  /** Called when the node has passed its checks, right before its lease is released. */
  whenPassed?: WhenPassed | undefined;
}

/** The change that a step is part of, with what only that method has. */
export type StepChange =
  | { action: 'apply' | 'kubernetes' | 'drain' | 'restart' | 'upgrade' }
  /** Without new settings, the user has asked for the reboot. The configuration is a secret, and undefined if it stays. */
  | { action: 'reboot'; newSettings?: { configuration: string | undefined } }
  | ({ action: 'remove' } & VmDeletion)
  | Replacement;

interface VmDeletion {
  /** If a stranger has the id of the node's VM, the caller lets the state forget that VM before any update. */
  forgetsTakenId?: true;
}

interface Replacement extends VmDeletion {
  action: 'replace';
  /** Absent: the engine has not described it yet, and it counts as a copy of the present one. */
  next?: NextVm;
  /** The user has asked for a new VM. Absent: as the run context says. */
  isRequested?: boolean;
  /** What the plan says about the data disk. Absent: the record of the next VM says whether it gets that disk. */
  plannedFate?: DiskFate;
}

/** What the stack file gives the next VM of a node. What is absent is not known. */
export interface NextVm {
  node: NodeTarget;
  /** It gets a data disk on the same host. */
  wantsDataDisk?: boolean;
  /** Its devices, and the ids of those that the stack file described before. */
  devices?: { next: Record<string, Record<string, string>>; former: string[] | undefined } | undefined;
  /** What Proxmox must have before the present VM is deleted. */
  needs?: VmNeeds | undefined;
  /** Only in a direct `pulumi up`, which has no plan that could judge it. */
  machine?: NextMachine | undefined;
  /** The `configurationDigest` of the machine configuration that the node got last, to compare `machine` with. */
  appliedDigest?: string | undefined;
}

/** What the stack file gives the machine of a node. */
export interface NextMachine {
  release: Pick<ReleaseTarget, 'talos' | 'kubernetes'>;
  /** The minor version of etcd on a control plane. */
  etcd?: string | undefined;
  /** A secret. */
  configuration: string;
  nics: NextNics;
  /** MiB */
  memory: number;
  zone?: string | undefined;
  bootNeeds: BootNeed[];
  /** What the API token needs to create its VM. */
  privileges: NeededPrivilege[];
  usesFirewall: boolean;
  /** What Talos accepts, and what is then certain to fail on the machine. */
  failures: { path: string; message: string; remedy: string; needsNewDisk: boolean }[];
}

/** What decides the names of the NICs of a next machine. */
export interface NextNics {
  /** In the order of the NICs, in lower case. */
  macs: string[];
  machineType: string;
  /** Of its image. */
  variant: string;
  /** Whether that image names NICs after their PCI slots. */
  arePredictable: boolean;
  /** The owner's patches, which may name NICs. A secret. */
  patches: string;
}

/** A privilege of Proxmox that a run needs, and the path for it. */
export interface NeededPrivilege {
  path: string;
  privilege: string;
}

/** What the next VM of a node names in Proxmox, besides its devices. */
export interface VmNeeds {
  templateVmId: number;
  /** That of the system disk comes first. */
  storages: string[];
  bridges: string[];
  cores?: number;
  /** GiB */
  systemDisk?: number;
  /** Of the NICs that set one. */
  mtus?: { bridge: string; mtu: number }[];
  pool?: string;
  /** Its data disks that exist already, by their key in the VM: `scsi1`. */
  volumes?: Record<string, string>;
}

/** @param requireLease throws if the run no longer holds the lease. */
export type WhenPassed = (requireLease: () => Promise<unknown>) => Promise<void>;

/** How long the health checks keep running after a changed node has passed them. */
export interface Watch {
  seconds: number;
  /** Ends it early. */
  stop?: AbortSignal;
}

/** Time. Tests replace it with a virtual clock. */
export interface Clock {
  /** Milliseconds since the epoch. It jumps when the machine's clock is corrected. */
  now(): number;
  /** Milliseconds since some moment, for timeouts: it never jumps. */
  elapsed(): number;
  delay(ms: number, signal?: AbortSignal): Promise<void>;
}
