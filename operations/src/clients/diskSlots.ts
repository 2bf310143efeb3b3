/*
 * A node's data disks are known by their SCSI slots: 1 is scsi1. Names and inputs of the first disk have no number, because
 * existing clusters store them so.
 */

/** The data disks of a node, or one of them. */
export interface Slots {
  /** The disk that is meant. Default: 1. */
  slot?: number;
  /** All data disks of the node. Default: only that one. */
  slots?: readonly number[] | undefined;
}

export function eachDisk<T extends Slots>(disks: T): (T & { slot: number })[] {
  return (disks.slots ?? [disks.slot ?? 1]).map((slot) => ({ ...disks, slot }));
}

/** The key of the disk in the configuration of the node's VM. */
export function keyOf({ slot = 1 }: Slots): string {
  return `scsi${slot}`;
}

export function serialOf(slot = 1): string {
  return slot === 1 ? 'data' : `data${slot}`;
}

/** Name of the VM that owns the disk, and of the disk's resource. */
export function holderName({ node, slot }: Slots & { node: string }): string {
  return `${node}-${serialOf(slot)}`;
}

/** The provider writes it, although it is Proxmox's default. For a disk without it, its next update wants to stop the VM. */
export const DEFAULT_AIO = 'io_uring';
