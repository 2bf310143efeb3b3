import type { Settings } from '../runtime/contract.js';
import type { KubernetesPart } from '../cluster/kubernetesParts.js';

/** The planned change of one node. */
export interface NodeChange {
  name: string;
  role: 'controlplane' | 'worker';
  /** It has no VM. */
  metal?: true;
  vmId: number;
  /** Name of the current VM if it differs from the node's name. An adopted VM keeps its name until it is replaced. */
  vmName?: string;
  /** The Proxmox host of the current VM. A VM on another host is not deleted. */
  vmHost?: string;
  /** The address of the current VM. */
  vmAddress?: string;
  /** Absent if the node is no longer in the stack file. */
  address?: string;
  /** See `NodeTarget`. */
  etcdAddresses?: string[];
  host?: string;
  /**
   * replace: its VM is recreated. finish: an interrupted replacement continues. add, remove: a new node joins, or an
   * old one leaves for good. kubernetes: `part` of Kubernetes is updated on the running machine.
   */
  action: 'replace' | 'finish' | 'add' | 'remove' | 'kubernetes';
  part?: KubernetesPart;
  /** The node is upgraded in place: its VM and the data on its disks are kept. */
  keepsVm?: true;
  /** The kept VM is shut down and started again. */
  restartsVm?: true;
  /** The next VM gets the node's data disk with everything on it. */
  keepsDataDisk?: true;
  /** A storage system that can move its copies away does so, even from a disk that is kept. */
  alwaysEvacuates?: true;
  /** SCSI slots of the next VM's data disks. Absent: only scsi1, or none. */
  dataSlots?: number[];
  from?: string;
  /** The new release; absent if the node leaves for good. */
  release?: { talos: string; kubernetes: string };
  template?: { vmId: number; name: string; host: string };
  /** Hardware of the new VM: memory in MiB, disks in GiB. */
  hardware: { cores: number; memory: number; disks: { storage: string; size: number }[]; bridges: string[] };
  cpuType?: string;
  /** PCI mappings by name. */
  pci: string[];
  /** USB and directory mappings by name. */
  usb?: string[];
  directories?: string[];
  pool?: string;
  /** Of the NICs that set one. */
  mtus?: { bridge: string; mtu: number }[];
}

/** A template or image that is created before the first replacement. */
export interface PreparedTemplate {
  vmId: number;
  name: string;
  host: string;
  /** GiB */
  disk: { storage: string; size: number };
  imageStorage: string;
}

export interface PreflightRequest {
  /** In the order of the rollout. */
  changes: NodeChange[];
  prepare: PreparedTemplate[];
  settings: Settings;
  /** Extra arguments of every kubelet, by name. */
  kubeletArgs?: Record<string, string>;
  /** Namespace and label selector of the LINSTOR controller. */
  linstorController?: { namespace: string; selector: string };
}
