import type { Clock } from './clock.js';
import type { Durations } from './durations.js';
import type { EventLog } from './events.js';
import type { Faults } from './faults.js';
import type { Inventory } from './inventory.js';
import type { LabNetwork } from './network.js';

/** What all emulators of a lab share. */
export interface World {
  readonly clock: Clock;
  readonly durations: Durations;
  readonly events: EventLog;
  readonly faults: Faults;
  readonly network: LabNetwork;
  readonly inventory: Inventory;
  /** Folder for the emulators' files (mode 0700). */
  readonly directory: string;
  /** Aborted when the lab stops, so that pending waits end. */
  readonly signal: AbortSignal;
}

/** What a disk image or an installer has. */
export interface TalosImage {
  schematic: string;
  version: string;
  /** Absent: nocloud. */
  platform?: 'metal' | undefined;
  /** It has the extensions of that schematic, but does not report one. */
  fromImager?: true;
  /** It is signed for Secure Boot. */
  signed?: true;
  /** The firmware has the keys, and boots only what is signed. */
  secureBoot?: true;
}

/** Contents of a virtual disk. Kept across reboots, deleted with the disk. */
export interface DiskContent {
  /** For a system disk: the Talos image that it was imported or installed from. For an ISO: the one that it boots. */
  image?: TalosImage;
  /** Files of the operating system: machine configuration, etcd member, installed version. Owned by lab/talos. */
  state: Record<string, unknown>;
}

export interface VirtualDisk {
  /** scsi0, scsi1 ... */
  slot: string;
  /** It is virtio0, and the VM boots from scsi0. */
  isSecond?: true;
  volid: string;
  bytes: number;
  content: DiskContent;
}

/** A VM's hardware as its guest sees it. Owned by lab/proxmox, read-only for others. */
export interface Hardware {
  vmid: number;
  /** It is no VM, see `BareMetal`. */
  metal?: true;
  /** Unique per VM: a VM that is recreated with the same id has a new generation. */
  generation: number;
  name: string;
  host: string;
  /** SMBIOS system UUID. */
  uuid: string;
  nics: { slot: string; mac: string; bridge: string; tag?: number; trunks?: string }[];
  /** By NIC: the address in CIDR notation and the gateway, from cloud-init or else from DHCP. */
  ipConfigs: ({ address: string; gateway?: string } | undefined)[];
  disks: VirtualDisk[];
  /** Bytes. */
  memory: number;
  cores: number;
  /** Names of PCI mappings. */
  pci: string[];
  uefi?: true;
  /** It has no cloud-init drive, from which Talos could take a host name. */
  withoutCloudInit?: true;
  /** Its bridges lead nowhere. */
  withoutUplink?: true;
  /** The Talos on the ISO in its CD-ROM drive. */
  medium?: TalosImage;
}

/**
 * The hypervisors, emulated by lab/proxmox. Power changes are reported as vm.started, vm.stopped and vm.deleted events.
 */
export interface Hypervisors {
  hardware(vmid: number): Hardware | undefined;
  running(vmid: number): boolean;
  /** The guest powers the VM off. */
  guestPowerOff(vmid: number): void;
  /** Registers the guest's part of an ACPI shutdown. */
  onShutdown(handler: (vmid: number) => Promise<void>): void;
  /** Registers the check whether the VM's guest agent answers. */
  onAgentPing(handler: (vmid: number) => boolean): void;
}

/** A Talos machine as other emulators see it. Owned by lab/talos. */
export interface Machine {
  vmid: number;
  generation: number;
  /** Host name from the machine configuration; the VM's name until there is one. */
  node: string;
  address: string;
  /** Those of the Node object, in their order. Default: `address`. */
  kubeletAddresses?: string[];
  role: 'controlplane' | 'worker';
  stage: string;
  talosVersion: string;
  schematic: string;
  /** Names of the schematic's extensions, e.g. siderolabs/drbd. */
  extensions: string[];
  /** Kubelet version from the configuration's image tag, e.g. v1.34.1. */
  kubelet: string;
  /** Version of the control plane images; empty while it runs none. */
  staticPods: string;
  staticPodsRevision?: string;
  holdsVip?: boolean;
  /** Node labels, annotations and taints from the configuration. */
  nodeLabels: Record<string, string>;
  nodeTaints: Record<string, string>;
  /** The kubelet sets these only when it creates the Node. */
  registerWithTaints?: { key: string; value?: string; effect: string }[];
  /** Whether a new CoreDNS pod forwards to Talos' resolver, and whether the machine's name servers answer. */
  dns?: { forwardsToHost: boolean; answers: boolean };
  /** SMBIOS UUID. `bootId` changes with every boot. */
  uuid: string;
  bootId: string;
  hardware: Hardware;
}

/** Operating systems and etcd members, emulated by lab/talos. */
export interface Machines {
  byNode(node: string): Machine | undefined;
  running(): Machine[];
  /** Whether a majority of the etcd voters is running. */
  hasQuorum(): boolean;
  /** Control plane nodes whose Kubernetes API server answers. */
  apiServers(): Machine[];
}

/** Settings for the Kubernetes control plane, from a control plane node's configuration. Keys are in PEM. */
export interface ClusterPki {
  clusterName: string;
  /** e.g. https://127.20.67.20:6443 */
  endpoint: string;
  kubernetesVersion: string;
  ca: { crt: string; key: string };
  aggregatorCa: { crt: string; key: string };
  serviceAccountKey: string;
  podSubnets: string[];
  serviceSubnets: string[];
  /** Talos installs the network plugin. Without any plugin no node is ever Ready. */
  flannel: boolean;
  /** The further flags of kube-proxy. */
  proxyFlags?: string[];
  /** Talos does not install CoreDNS. */
  lacksDns?: boolean;
  /** Subject alternative names for the API server's certificate. */
  certSans: string[];
}

/** An etcd entry. */
export interface KeyValue {
  key: Buffer;
  value: Buffer;
}

/** The real Kubernetes control plane with emulated kubelets, run by lab/kubernetes. */
export interface Kubernetes {
  /**
   * Starts the control plane, when the first control plane node is bootstrapped. Idempotent.
   * @param contents initial etcd entries, from a snapshot.
   */
  bootstrap(pki: ClusterPki, contents?: KeyValue[]): Promise<void>;
  /** All etcd entries. */
  contents(): Promise<KeyValue[]>;
  /** The machine's kubelet started. */
  kubeletUp(machine: Machine): void;
  /** The kubelet stopped: no heartbeats, and its pods keep their last reported status. */
  kubeletDown(node: string): void;
  /** Deletes the cluster's data, after the last etcd member was removed. */
  wipe(): Promise<void>;
  /** A kubeconfig as Talos issues it, with a new client certificate for O=system:masters, CN=admin. */
  adminKubeconfig(beforeBootstrap?: ClusterPki): Promise<string>;
  nodeReady(node: string): boolean;
  /** Whether the Node was deleted while its kubelet runs. That kubelet stops all pods, and does not register again. */
  nodeDeleted?(node: string): boolean;
}

/** The LINSTOR controller and its satellites, emulated by lab/linstor. */
export interface Storage {
  /** The node's satellite starts with the replicas on its data disks. */
  satelliteUp(machine: Machine): void;
  satelliteDown(node: string): void;
  /** Sets whether a pod on the node uses the resource (DRBD Primary). Called by lab/kubernetes. */
  setInUse(resource: string, node: string, inUse: boolean): void;
  /** Deletes the controller's database. Piraeus stores it in Kubernetes objects, so it is lost with the cluster. */
  wipe(): void;
  /** Restores the database with a Kubernetes snapshot. It may no longer match the disks. */
  recover(): void;
}

/** Whether the disk is in a slot that a machine boots from. */
export function isSystemDisk({ slot, isSecond }: Pick<VirtualDisk, 'slot' | 'isSecond'>): boolean {
  return slot === 'scsi0' || (slot === 'virtio0' && !isSecond);
}
