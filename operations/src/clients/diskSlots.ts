/*
 * A node's data disks are known by their slots: 1 is scsi1, 101 is virtio1 and 201 is sata1. One number says where a disk is
 * attached and which VM keeps it. Names and inputs of scsi1 have no number, because existing clusters store them so.
 */

const BUSES = ['scsi', 'virtio', 'sata'];
const SLOTS_OF_BUS = 100;

/** The keys that a data disk can have. Proxmox has no others on these buses, except scsi0, which is for the system disk. */
export const DATA_DISK_KEY = /^(scsi([1-9]|[12]\d|30)|virtio(\d|1[0-5])|sata[0-5])$/;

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
  return `${busOf(slot)}${slot % SLOTS_OF_BUS}`;
}

export function busOf(slot: number): string {
  return BUSES[Math.floor(slot / SLOTS_OF_BUS)] ?? '';
}

/** The reverse of `keyOf`. Undefined for a key that no data disk can have. */
export function slotAt(key: string): number | undefined {
  if (!DATA_DISK_KEY.test(key)) return undefined;
  return BUSES.findIndex((bus) => key.startsWith(bus)) * SLOTS_OF_BUS + Number(/\d+$/.exec(key));
}

/** The default serial number. The names of the disk's holder and resources have it, whatever serial number the disk has. */
export function serialOf(slot = 1): string {
  if (busOf(slot) !== 'scsi') return `data-${keyOf({ slot })}`;
  return slot === 1 ? 'data' : `data${slot}`;
}

/** Matches what `serialOf` returns. */
export const SERIAL = 'data(\\d*|-(?:virtio|sata)\\d+)';

/** Talos and the policies recognise a scratch disk by the start of its serial number. */
export const SCRATCH = 'scratch';

/** The options of a disk that the stack file says nothing about. Proxmox has no `ssd` on VirtIO, and no `iothread` on SATA. */
export function usualOptions(key: string): { iothread: boolean; discard: 'on'; ssd: boolean } {
  return { iothread: !key.startsWith('sata'), discard: 'on', ssd: !key.startsWith('virtio') };
}

/** Name of the VM that owns the disk, and of the disk's resource. */
export function diskHolderName({ node, slot }: Slots & { node: string }): string {
  return `${node}-${serialOf(slot)}`;
}

/** The provider writes it, although it is Proxmox's default. For a disk without it, its next update wants to stop the VM. */
export const DEFAULT_AIO = 'io_uring';
