import { fileIn } from '../clients/proxmox/drives.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { type GuestConfig, type Reader, readVolumes } from '../clients/proxmox/reads.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { isProvenMissing, storageOfVolume } from '../clients/proxmox/volumes.js';
import { onError } from '../runtime/errors.js';
import type { FindingWith } from '../runtime/findings/finding.js';
import { onHost, person } from '../runtime/findings/ways.js';

/* Can this VM start? A running VM survives the loss of a volume that it does not use. But Proxmox starts none without it. */

/** A volume that an option of a VM names. */
interface NamedVolume {
  key: string;
  volume: string;
  /** `other`: the cloud-init drive, the EFI or TPM state, or a snippet. */
  is: 'disk' | 'medium' | 'other';
}

export interface UnavailableVolume extends NamedVolume {
  /** `hidden`: nothing shows that an ISO exists, and it is cheaper to eject it than to find out by a start. */
  why: 'storage' | 'deleted' | 'hidden';
}

const DRIVE = /^(scsi|virtio|sata|ide|efidisk|tpmstate)\d+$/;
const SNIPPETS = ['hookscript', 'cicustom'];

/** All that a start needs, the disks first. An unused disk, an empty drive and a device of the host need no storage. */
function volumesIn(config: GuestConfig): NamedVolume[] {
  const all = Object.entries(config).flatMap(([key, option]): NamedVolume[] => {
    const text = String(option);
    if (SNIPPETS.includes(key))
      return (text.match(/[\w.-]+:[^,]+/g) ?? []).map((volume) => ({ key, volume, is: 'other' }));
    const volume = fileIn(text) ?? '';
    if (!DRIVE.test(key) || !/^[\w.-]+:/.test(volume)) return [];
    if (/^(efidisk|tpmstate)/.test(key) || /[:-]cloudinit(\.\w+)?$/.test(volume)) return [{ key, volume, is: 'other' }];
    return [{ key, volume, is: text.includes('media=cdrom') ? 'medium' : 'disk' }];
  });
  return all.sort((one, other) => Number(other.is === 'disk') - Number(one.is === 'disk'));
}

/** The first volume that keeps a VM from starting. A lost disk has its own cause. Never throws a ProxmoxError. */
export async function findUnavailableVolume(
  api: Reader,
  { storages }: Pick<ProxmoxSite, 'storages'>,
  host: string,
  config: GuestConfig,
): Promise<UnavailableVolume | undefined> {
  for (const named of volumesIn(config)) {
    const storage = storages.find((one) => one.host === host && one.name === storageOfVolume(named.volume));
    // After the boot of a host, the list calls its storages unavailable for some seconds. So the storage itself is asked.
    const why =
      named.is === 'medium'
        ? await troubleOfMedium(api, host, named.volume)
        : storage?.available === false && !(await isReadable(api, host, named.volume)) && 'storage';
    if (why) return { ...named, why };
  }
  return undefined;
}

function troubleOfMedium(api: Reader, host: string, volume: string): Promise<UnavailableVolume['why'] | undefined> {
  return readVolumes(api, host, storageOfVolume(volume), 'iso').then(
    (listed) => (listed.some(({ volid }) => volid === volume) ? undefined : 'deleted'),
    onError([ProxmoxError], (error) => ((error as ProxmoxError).status === 500 ? 'storage' : 'hidden')),
  );
}

/** A token that may not see the volume says nothing about its storage. */
function isReadable(api: Reader, host: string, volume: string): Promise<boolean> {
  return isProvenMissing(api, host, volume).then(
    () => true,
    onError([ProxmoxError], (error) => (error as ProxmoxError).status === 403),
  );
}

export function describeUnavailableVolume(
  node: string,
  { vmId, host }: { vmId: number; host: string },
  { key, volume, is, why }: UnavailableVolume,
): Pick<FindingWith<'code' | 'message' | 'next'>, 'code' | 'object' | 'message' | 'next'> {
  const storage = storageOfVolume(volume);
  const trouble = {
    storage: `the storage ${storage} is not available on ${host}`,
    deleted: 'that file does not exist',
    hidden: `it does not show whether that file exists`,
  }[why];
  const needs = is === 'medium' ? `its CD drive ${key} has ${volume}` : `its ${key} is ${volume}`;
  const message = `Proxmox ${why === 'hidden' ? 'may' : 'would'} refuse to start VM ${vmId} of ${node}, because ${needs}, and ${trouble}.`;
  const next =
    is === 'medium'
      ? onHost('eject it, which the node does not notice', host, ['qm', 'set', vmId, `--${key}`, 'none,media=cdrom'])
      : person(
          `Bring the storage ${storage} back on ${host}, and check again. If the VM must stop before that, shut it down in Proxmox.`,
        );
  return { code: 'vm-cannot-start', object: key, message, next };
}
