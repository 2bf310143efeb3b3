import type { Command, ChangeRequirement } from '../diagnosis/gates.js';
import type { NodeTarget, Settings, NextVm } from '../runtime/contract/contract.js';
import type { Method, ChangedNode } from '../runtime/contract/nodeChange.js';

/** The change of one node that the planner has chosen, with what the stack file gives that node. */
export type NodeChange = ChangedNode &
  Outcome &
  (Extract<Method, { action: 'remove' }> | (Exclude<Method, { action: 'remove' }> & { wanted: Wanted }));

/** Where the node is after its change, and what it runs. A node that is removed has no address, host or release. */
interface Outcome {
  address?: string;
  /** See `NodeTarget`. */
  etcdAddresses?: string[];
  host?: string;
  /** Only with a new VM: the zone that its Node gets. */
  zone?: string;
  release?: { talos: string; kubernetes: string };
  /** What differs from the stack file. An image is another Talos or schematic, or a new VM on request. */
  edits: ('hardware' | 'image' | 'configuration')[];
  /** A storage system that can move its copies away does so, even from a disk that is kept. */
  alwaysEvacuates: boolean;
}

/**
 * - unchanged: the node returns with the hardware and the settings that it has, whatever the stack file says.
 * - unknown: the caller has no stack file that describes the node.
 */
type Wanted = WantedVm | 'unchanged' | 'unknown';

/** The VM that the stack file describes. */
export interface WantedVm {
  /** Memory in MiB, disks in GiB. The system disk comes first. */
  hardware: { cores: number; memory: number; disks: { storage: string; size: number }[]; bridges: string[] };
  /** PCI, USB and directory mappings by name. */
  pci: string[];
  usb: string[];
  directories: string[];
  /** Of the NICs that set one. */
  mtus: { bridge: string; mtu: number }[];
  /** A step does not know its name. */
  template?: { vmId: number; name?: string; host: string };
  cpuType?: string;
  pool?: string;
  /** SCSI slots of its data disks. Absent: only scsi1, or none. */
  dataSlots?: number[];
}

/** Undefined unless the stack file describes the VM that the node has after this change. */
export function wantedVmOf(change: NodeChange): WantedVm | undefined {
  return change.action !== 'remove' && typeof change.wanted === 'object' ? change.wanted : undefined;
}

export function wantedDisksOf(change: NodeChange): WantedVm['hardware']['disks'] {
  return wantedVmOf(change)?.hardware.disks ?? [];
}

export function followsStackFile(change: NodeChange): boolean {
  return change.action === 'remove' || change.wanted !== 'unchanged';
}

/** Whether the node gets no other machine configuration. */
export function keepsConfiguration({ edits }: Pick<NodeChange, 'edits'>): boolean {
  return edits.every((edit) => edit === 'hardware');
}

/** What rules need of a node's change, so that both a plan and a step can ask them. */
export type ChangeForRules = Pick<NodeChange, 'name' | 'role' | 'address' | 'etcdAddresses' | 'action'> &
  Partial<Pick<NodeChange, 'vm'>> &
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
