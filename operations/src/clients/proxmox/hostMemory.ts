import { MIB } from '../../runtime/sizes.js';

/** MiB that a host keeps for itself (Proxmox, ZFS, Ceph): an eighth of its memory, from 2 to 8 GiB. */
export function hostReserve(memory: number): number {
  return Math.min(8192, Math.max(2048, Math.floor(memory / 8)));
}

interface HostUse {
  name: string;
  /** Bytes. */
  memory?: number;
  memoryUsed?: number;
}

interface OnHosts {
  guests: { host: string; running: boolean; memory: number }[];
  storages: { host: string; kind: string }[];
}

/** How much of the memory that no guest uses is the cache of ZFS. The daemons of Ceph may use it, too. @param kinds of a host's storages. */
export function zfsCacheOn(kinds: string[]): 'none' | 'the rest' | 'unknown' {
  if (!kinds.includes('zfspool')) return 'none';
  return kinds.includes('rbd') || kinds.includes('cephfs') ? 'unknown' : 'the rest';
}

/**
 * Proxmox counts the cache of ZFS as used memory, although ZFS gives it up when a VM needs it. Proxmox VE 8 does not report its
 * size. So a host with ZFS uses at most the sizes of its guests and its reserve.
 */
export function withoutZfsCache<Host extends HostUse>(host: Host, { guests, storages }: OnHosts): Host {
  const { name, memory, memoryUsed } = host;
  const kinds = storages.filter((one) => one.host === name).map(({ kind }) => kind);
  if (memory === undefined || memoryUsed === undefined || zfsCacheOn(kinds) !== 'the rest') return host;
  const running = guests.filter((guest) => guest.host === name && guest.running);
  const most = running.reduce((sum, guest) => sum + guest.memory, hostReserve(memory / MIB) * MIB);
  return { ...host, memoryUsed: Math.min(memoryUsed, most) };
}
