import { DISK, fileIn, ownDisks } from '../clients/proxmox/drives.js';
import type { ProxmoxSite, SiteGuest } from '../clients/proxmox/inventory.js';
import { optionParts } from '../clients/proxmox/options.js';
import { type GuestConfig, readConfig, type Reader } from '../clients/proxmox/reads.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { isProvenMissing, storageOfVolume } from '../clients/proxmox/volumes.js';
import { onError } from '../runtime/errors.js';
import { findUnavailableVolume, type UnavailableVolume } from './unavailableVolume.js';

/** Why a VM that is off cannot start. */
export interface VmDisks {
  lacksSystemDisk?: true;
  /** Only for data disks that it owns. The comparison with the state finds a lost disk of a holder. */
  lostData?: {
    dataVolumes: string[];
    /** The options of all its lost disks, with the system disk. */
    drives: Record<string, string>;
    /** It owns no other disk. */
    isEmpty: boolean;
  };
  /** A storage with one of its disks. What is on it may still exist. Also read for a running VM that does not respond. */
  unavailableStorage?: string;
  /** Any other reason why it could not start, also while it runs. */
  unavailableVolume?: UnavailableVolume | undefined;
}

/** Empty for a VM that runs, and for all that Proxmox does not prove. Never throws a ProxmoxError. */
export async function readVmDisks(api: Reader, site: ProxmoxSite, guest: SiteGuest): Promise<VmDisks> {
  // A restore or a clone creates the disks under its lock.
  if (guest.running || guest.template || guest.container || guest.lock !== undefined) return {};
  const { host, vmid: vmId } = guest;
  const unknown = onError([ProxmoxError], () => undefined);
  const config = await readConfig(api, { host, vmId }).catch(unknown);
  if (!config || config.lock !== undefined) return {};
  const attached = Object.keys(config).filter((key) => isAttachedDisk(config, key));
  const found = await findUnavailableVolume(api, site, host, config);
  if (found?.is === 'disk' && found.why === 'storage') return { unavailableStorage: storageOfVolume(found.volume) };
  // A lost disk of a VM that is off has its own cause.
  const unavailableVolume = found?.is === 'disk' ? undefined : found;
  const system = systemDiskOf(config, vmId);
  const isLost = system === undefined || (await isProvenMissing(api, host, system).catch(unknown));
  const own = ownDisks(config, vmId);
  const lost: typeof own = [];
  for (const disk of own.filter(({ key }) => attached.includes(key)))
    if (disk.volume === system ? isLost : await isProvenMissing(api, host, disk.volume).catch(unknown)) lost.push(disk);
  const drives = Object.fromEntries(lost.map(({ key }) => [key, String(config[key])]));
  const dataVolumes = lost.flatMap(({ volume }) => (volume === system ? [] : volume));
  return {
    ...(unavailableVolume && { unavailableVolume }),
    ...(isLost && { lacksSystemDisk: true }),
    ...(dataVolumes.length > 0 && { lostData: { dataVolumes, drives, isEmpty: lost.length === own.length } }),
  };
}

function isAttachedDisk(config: GuestConfig, key: string): boolean {
  return DISK.test(key) && !key.startsWith('unused') && key in config && !/media=cdrom/.test(String(config[key]));
}

/** The disk from which it boots. Without a boot order, that is its first own one, which may have been detached. */
function systemDiskOf(config: GuestConfig, vmId: number): string | undefined {
  const order = [...(optionParts(config['boot'])['order'] ?? '').split(';'), String(config['bootdisk'])];
  const first = order.find((key) => isAttachedDisk(config, key));
  return first === undefined ? ownDisks(config, vmId)[0]?.volume : fileIn(config[first]);
}
