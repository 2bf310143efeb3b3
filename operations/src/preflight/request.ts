import type { Command, ChangeRequirement } from '../diagnosis/gates.js';
import type { NodeTarget, Settings, NextVm } from '../runtime/contract/contract.js';
import type { WithAction, KubernetesPart } from '../runtime/contract/nodeChange.js';
import type { PlannedDisk } from '../runtime/contract/diskTerms.js';

/** The planned change of one node. */
export interface NodeChange extends WithAction {
  name: string;
  role: 'controlplane' | 'worker';
  /** It has no VM. */
  metal?: true;
  vmId: number;
  /** Only if its next VM gets another id than the current one. */
  nextVmId?: number;
  /** Name of the current VM if it differs from the node's name. An adopted VM keeps its name until it is replaced. */
  vmName?: string;
  /** The Proxmox host of the current VM. A VM on another host is not deleted. */
  vmHost?: string;
  /** The storage of the current VM's system disk. */
  vmStorage?: string;
  /** The address of the current VM. */
  vmAddress?: string;
  /** Absent if the node is no longer in the stack file. */
  address?: string;
  /** See `NodeTarget`. */
  etcdAddresses?: string[];
  host?: string;
  /** The zone that the stack file gives its next VM. */
  zone?: string;
  /** The part of Kubernetes that is updated on the running machine. */
  part?: KubernetesPart;
  /** It returns with the hardware and the settings that it has, so `hardware` and `template` describe nothing. */
  ignoresStackFile?: true;
  /** It gets no other machine configuration. */
  keepsConfiguration?: true;
  /** A later change gives it a part of its new release. */
  keepsRelease?: true;
  /** It gets only another release or image, or a new VM on request. */
  keepsSettings?: true;
  /** Its VM no longer exists, and no run has deleted it. */
  isVmGone?: true;
  /** Ask `plannedFate` what happens to it. Absent: it has none. */
  dataDisk?: PlannedDisk;
  /** A storage system that can move its copies away does so, even from a disk that is kept. */
  alwaysEvacuates?: true;
  /** SCSI slots of the next VM's data disks. Absent: only scsi1, or none. */
  dataSlots?: number[];
  from?: string | undefined;
  /** The new release; absent if the node leaves for good. */
  release?: { talos: string; kubernetes: string };
  /** A step does not know its name. */
  template?: { vmId: number; name?: string; host: string };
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

/** What rules need of a node's change, so that both a plan and a step can ask them. */
export type ChangeForRules = Pick<NodeChange, 'name' | 'role' | 'address' | 'vmAddress' | 'etcdAddresses' | 'action'> &
  Pick<NodeTarget, 'satellite'> & { next?: NextVm };

/** A template or image that is created before the first replacement. */
export interface PreparedTemplate {
  vmId: number;
  name: string;
  host: string;
  /** GiB */
  disk: { storage: string; size: number };
  imageStorage: string;
}

export type PreflightCommand = Exclude<Command, 'abort' | 'start'>;

export interface PreflightRequest {
  /** Default: `roll`. */
  command?: PreflightCommand;
  /** The host that is drained. Its nodes are the changes, and are away together. */
  host?: string;
  /** In the order of the rollout. */
  changes: NodeChange[];
  /** What Pulumi updates on other nodes after the last change, such as a tag or a label. */
  updates?: { name: string; needs: ChangeRequirement[] }[];
  /** Nodes that count as out of service, even if the lease does not name them. */
  halfReplaced?: string[];
  /** Only for a rollback: the node that a run has upgraded last, if that was recently. */
  lastUpgraded?: string | undefined;
  /** The VM ids of all nodes, by name. Without them, a batch does not consider which nodes share a host. */
  vmIds?: Record<string, number>;
  prepare: PreparedTemplate[];
  settings: Settings;
  /** Namespace and label selector of the LINSTOR controller. */
  linstorController?: { namespace: string; selector: string };
}
