import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Hardware, VirtualDisk } from '../world/world.js';
import { giveToNodes, MEMORY } from './sandbox.js';

export function systemDiskOf({ disks }: Hardware): VirtualDisk | undefined {
  return disks.find(({ content }) => content.image !== undefined);
}

export function dataDiskOf({ disks }: Hardware): VirtualDisk | undefined {
  return disks.find(({ slot }) => slot === 'scsi1');
}

/** Stored in the volume, so it follows the volume to another VM. */
function uuidOf({ content }: VirtualDisk): string {
  return (content.state['uuid'] ??= randomUUID()) as string;
}

/** The folder with the contents of a disk. */
export function folderOf(disk: VirtualDisk): string {
  return join(MEMORY, `disk-${uuidOf(disk)}`);
}

/** Creates the folder of a blank disk. @returns the folder. */
export async function format(disk: VirtualDisk, subfolder = ''): Promise<string> {
  const folder = folderOf(disk);
  if (existsSync(folder)) return folder;
  mkdirSync(join(folder, subfolder), { recursive: true });
  await giveToNodes(folder);
  return folder;
}

/** What `talosctl get KIND` would add for the data disk, with a user volume `data` on it. */
export function dataDiskResources(hardware: Hardware, kind: string): object[] {
  const disk = dataDiskOf(hardware);
  if (!disk) return [];
  const resources: Record<string, [id: string, spec: object]> = {
    disks: ['sdb', { size: disk.bytes, symlinks: ['/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_drive-scsi1'] }],
    discoveredvolumes: ['sdb1', { parent: 'sdb', uuid: uuidOf(disk) }],
    'mountstatuses.block.talos.dev': ['u-data', { source: '/dev/sdb1', target: '/var/mnt/data' }],
    volumestatuses: [
      'u-data',
      { phase: 'ready', type: 'partition', location: '/dev/sdb1', parentLocation: '/dev/sdb' },
    ],
  };
  const [id, spec] = resources[kind] ?? [];
  return id === undefined ? [] : [{ metadata: { id }, spec }];
}
