import { readPath, type Reader, readVolumes } from './reads.js';
import { ProxmoxError } from './request.js';

/** `local-lvm` for `local-lvm:vm-100-disk-0`. */
export function storageOfVolume(volume: string): string {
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
  /** Only for ZFS: its disks are thin. */
  sparse?: number;
}

export function readStorageEntries(api: Reader): Promise<StorageEntry[]> {
  return readPath(api, '/storage');
}

/** @throws ProxmoxError if Proxmox cannot show that, for example because the storage is not available. */
export async function volumeExists(api: Reader, host: string, volume: string): Promise<boolean> {
  return (await lookFor(api, host, volume)) === 'there';
}

/** Whether it is certain that a volume does not exist. An empty list is no proof. @throws ProxmoxError. */
export async function isProvenMissing(api: Reader, host: string, volume: string): Promise<boolean> {
  return (await lookFor(api, host, volume)) === 'missing';
}

/** How LVM, ZFS, Ceph and folders say that a volume does not exist. */
const NO_SUCH_VOLUME = /no such (logical volume|file)|failed to find logical volume|does not exist|failed - no format/i;

/** @param content the type of the volume. @throws ProxmoxError if its storage cannot be read. */
export function lookFor(
  api: Reader,
  host: string,
  volume: string,
  content: 'images' | 'snippets' = 'images',
): Promise<'there' | 'missing' | 'not listed'> {
  const storage = storageOfVolume(volume);
  const path = `/nodes/${host}/storage/${storage}/content/${encodeURIComponent(volume)}`;
  // Each kind of storage has its own error for a missing volume, so only the list proves that. But the list is slow, and one
  // broken image keeps Ceph from making it.
  return readPath(api, path).then(
    () => 'there',
    async (error: unknown) => {
      // The list leaves out what the token may not see.
      if (!(error instanceof ProxmoxError) || error.status === 403) throw error;
      if (error.message.includes('has size zero')) return 'there';
      const listed = await readVolumes(api, host, storage, content);
      if (listed.some(({ volid }) => volid === volume)) return 'there';
      return listed.length > 0 || NO_SUCH_VOLUME.test(error.message) ? 'missing' : 'not listed';
    },
  );
}
