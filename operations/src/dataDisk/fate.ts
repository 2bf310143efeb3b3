import type { CustodyKind, DiskChange, DiskFate } from '../runtime/contract/diskTerms.js';

type Row = Record<DiskChange, DiskFate>;

const WITHOUT_DATA: Row = {
  'keep VM': 'none',
  // Nothing is moved off a drained host, because the other hosts may have no room for it.
  'drain host': 'stays',
  replace: 'empty',
  return: 'empty',
  'move on shared storage': 'empty',
  move: 'empty',
  drop: 'none',
};

const HELD: Row = {
  'keep VM': 'stays',
  'drain host': 'stays',
  replace: 'follows',
  // Proxmox migrates a VM with a held disk only if both hosts have its storage.
  return: 'follows',
  'move on shared storage': 'reattached',
  move: 'leftBehind',
  drop: 'leftBehind',
};

/** Proxmox can migrate such a VM with its local disks, so its earlier host may not reach them. */
const OWNED_BY_VM: Row = { ...HELD, return: 'leftBehind' };

const FATES: Record<CustodyKind, Row> = {
  none: WITHOUT_DATA,
  lost: WITHOUT_DATA,
  ownedByVm: OWNED_BY_VM,
  promised: OWNED_BY_VM,
  held: HELD,
  detached: HELD,
  physical: HELD,
  // The next VM would start without the disk that this one uses.
  stranded: { ...HELD, replace: 'refused', return: 'refused', 'move on shared storage': 'leftBehind' },
  unknown: {
    'keep VM': 'stays',
    'drain host': 'stays',
    replace: 'refused',
    return: 'refused',
    'move on shared storage': 'refused',
    move: 'refused',
    drop: 'refused',
  },
};

/** What a change of a node does to its data disk. The plan and the steps both ask this table. */
export function diskFate(custody: CustodyKind, change: DiskChange): DiskFate {
  return FATES[custody][change];
}

/** Whether the storage checks may count on the data of the disk, so that nothing on it must be moved away first. */
export function isKeptFate(fate: DiskFate): boolean {
  return fate === 'stays' || fate === 'follows';
}

/** The change for a node whose next VM has a data disk. @param home the host from which Proxmox has migrated its VM. */
export function changeOfHost({ host, home }: { host: string; home?: string | undefined }, next: string): DiskChange {
  if (next === host) return 'replace';
  return next === home ? 'return' : 'move';
}
