import type { FurtherDisk } from '../../world/events.js';
import type { Site } from '../site.js';
import type { Volume } from '../volumes.js';
import type { Vm } from './model.js';

const FOR_BOOTING = /^(efidisk0|tpmstate0)$/;

/** The volume as events show it. Undefined if it cannot have data. @param vm the VM that has listed it. */
export function asFurtherDisk(
  { volid, name, owner, addedBy, copied, content }: Volume,
  vm?: Vm,
): FurtherDisk | undefined {
  const [key = ''] = Object.entries(vm?.config ?? {}).find(([, value]) => value.split(',')[0] === volid) ?? [];
  if (owner === undefined || content.image || /-(cloudinit|state-)/.test(name) || FOR_BOOTING.test(key))
    return undefined;
  return {
    volid,
    owner,
    ...(key !== '' && { slot: key }),
    ...(copied && { copied }),
    ...(addedBy !== undefined && { addedBy }),
    ...(key.startsWith('unused') && { unused: true }),
  };
}

/** Emits the event for a volume that a request has deleted without its VM. */
export function announceDeletion(site: Site, volume: Volume, by: string, vm?: Vm): void {
  const disk = asFurtherDisk(volume, vm);
  if (disk) site.world.events.emit({ type: 'disk.deleted', disk, by });
}
