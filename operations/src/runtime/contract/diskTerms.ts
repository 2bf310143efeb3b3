/* The closed types of dataDisk/custody.ts and dataDisk/fate.ts. The contract of the steps needs them, too. */

/** Who has the data disk of a node. Its holder is a separate VM that never runs. */
export type CustodyKind =
  /** Neither the node's VM nor a holder has one. */
  | 'none'
  /** The node's VM owns it, so it must go to its holder before that VM is deleted. Every adopted node starts like this. */
  | 'ownedByVm'
  /** Only in the state: a replacement has recorded the name that the disk gets from its holder, and the node has not joined with it. */
  | 'promised'
  /** The holder owns it, and the node's VM has it attached. */
  | 'held'
  /** The holder owns it, and the node's VM is gone or does not have it attached. */
  | 'detached'
  /** The node's VM uses a disk that its holder does not have, for example because a person has deleted the holder. */
  | 'stranded'
  /** Only its empty holder is left, or it was lost with its VM or host. */
  | 'lost'
  /** Only in the state: the node has no VM, so all its disks stay in the machine. */
  | 'physical'
  /** Proxmox did not answer, or the holder has a volume of an application. */
  | 'unknown';

/** A change of a node, as far as its data disk is concerned. */
export type DiskChange =
  /** A reboot, a restart or an upgrade in place. */
  | 'keep VM'
  | 'drain host'
  /** The next VM is on the same host, and has the data disk. */
  | 'replace'
  /** Proxmox has migrated the VM, and the next one is on the host of the stack file again. */
  | 'return'
  /** The next VM is on another host, which has the storage of the disk. */
  | 'move on shared storage'
  /** The next VM is on another host, which is not known to have that storage. */
  | 'move'
  /** The node leaves for good, or its next VM does not get the disk. */
  | 'drop';

export type DiskFate =
  /** It has no data disk before or after. */
  | 'none'
  /** The VM stays, and so does its disk. */
  | 'stays'
  /** The next VM gets it with everything on it. */
  | 'follows'
  /** The next VM gets it on another host. The storage checks do not count on that, and move its data away first. */
  | 'reattached'
  /** It outlives the VM, and no VM uses it afterwards. */
  | 'leftBehind'
  /** The next VM gets a disk that does not have the node's data. */
  | 'empty'
  /** The VM must not be deleted. */
  | 'refused';

/** What a plan knows about the data disk of a node. */
export interface PlannedDisk {
  custody: CustodyKind;
  /** It counts only if the node does not keep its VM, which the planner decides later. */
  change: DiskChange;
}

/** What the record of a node says about its data disk. Read it with `recordedCustody`. */
export interface DiskRecord {
  metal?: true;
  /** The stored form of the custody `held`, and with `metal` of `physical`. */
  keepsDataDisk?: true;
  /** What the driver has found in the whole state, for the steps that it runs. No state stores this. */
  custody?: CustodyKind;
}
