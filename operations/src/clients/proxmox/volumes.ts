import { read, type Reader, readVolumes } from './reads.js';
import { ProxmoxError } from './request.js';

/** `local-lvm` for `local-lvm:vm-100-disk-0`. */
export function storageOf(volume: string): string {
  return volume.split(':')[0] ?? '';
}

/** A storage as the datacenter describes it. */
export interface StorageEntry {
  storage: string;
  shared?: number;
  disable?: number;
  /** For example `images,import`. */
  content?: string;
  /** The hosts that may use it. Absent: all. */
  nodes?: string;
}

export function readStorageEntries(api: Reader): Promise<StorageEntry[]> {
  return read(api, '/storage');
}

/** @throws ProxmoxError if Proxmox cannot show that, for example because the storage is not available. */
export function volumeExists(api: Reader, host: string, volume: string): Promise<boolean> {
  const storage = storageOf(volume);
  const path = `/nodes/${host}/storage/${storage}/content/${encodeURIComponent(volume)}`;
  // Each kind of storage has its own error for a missing volume, so only the list proves that. But the list is slow, and one
  // broken image keeps Ceph from making it.
  return read(api, path).then(
    () => true,
    async (error: unknown) => {
      // The list leaves out what the token may not see.
      if (!(error instanceof ProxmoxError) || error.status === 403) throw error;
      return (await readVolumes(api, host, storage, 'images')).some(({ volid }) => volid === volume);
    },
  );
}
