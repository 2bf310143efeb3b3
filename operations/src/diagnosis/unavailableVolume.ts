import { fileIn } from '../clients/proxmox/drives.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { type GuestConfig, type Reader, readVolumes } from '../clients/proxmox/reads.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { lookFor, storageOfVolume } from '../clients/proxmox/volumes.js';
import { onError } from '../runtime/errors.js';
import type { FindingWith, WayOut } from '../runtime/findings/finding.js';
import { newVm } from '../runtime/findings/destructive.js';
import { onHost, person } from '../runtime/findings/ways.js';

/* Can this VM start? A running VM survives the loss of a volume that it does not use. But Proxmox starts none without it. */

/** A volume that an option of a VM names. `firmware` is the EFI disk or the TPM state. */
type NamedVolume = { key: string; volume: string } & (
  | { is: 'disk' | 'firmware' | 'cloud-init' | 'medium' }
  | {
      is: 'snippet';
      /** The rest of its option. Undefined if the node may take its address or its name from the snippet. */
      without: string | undefined;
    }
);

export type UnavailableVolume = NamedVolume & {
  /** `hidden`: nothing shows that a file exists, and a start is an expensive way to find out. */
  why: 'storage' | 'deleted' | 'hidden';
};

const DRIVE = /^(scsi|virtio|sata|ide|efidisk|tpmstate)\d+$/;

/** All that a start needs, the disks first. An unused disk, an empty drive and a device of the host need no storage. */
function volumesIn(config: GuestConfig): NamedVolume[] {
  const drives = Object.entries(config).flatMap(([key, option]): NamedVolume[] => {
    const volume = fileIn(option) ?? '';
    if (!DRIVE.test(key) || !/^[\w.-]+:/.test(volume)) return [];
    if (/^(efidisk|tpmstate)/.test(key)) return [{ key, volume, is: 'firmware' }];
    if (/[:-]cloudinit(\.\w+)?$/.test(volume)) return [{ key, volume, is: 'cloud-init' }];
    return [{ key, volume, is: String(option).includes('media=cdrom') ? 'medium' : 'disk' }];
  });
  // Proxmox reads `cicustom` only to write the cloud-init drive.
  const keys = ['hookscript', ...(drives.some(({ is }) => is === 'cloud-init') ? ['cicustom'] : [])];
  return [
    ...drives.sort((one, other) => Number(other.is === 'disk') - Number(one.is === 'disk')),
    ...keys.flatMap((key) => snippetsIn(key, config[key])),
  ];
}

function snippetsIn(key: string, option: unknown): NamedVolume[] {
  const parts = typeof option === 'string' ? option.split(',') : [];
  return parts.map((part) => ({
    key,
    volume: part.replace(/^\w+=/, ''),
    is: 'snippet',
    without: /^(network|meta)=/.test(part) ? undefined : parts.filter((other) => other !== part).join(','),
  }));
}

/** The first volume that keeps a VM from starting, or else one that may. Never throws a ProxmoxError. */
export async function findUnavailableVolume(
  api: Reader,
  { storages }: Pick<ProxmoxSite, 'storages'>,
  host: string,
  config: GuestConfig,
): Promise<UnavailableVolume | undefined> {
  let hidden: UnavailableVolume | undefined;
  for (const named of volumesIn(config)) {
    const storage = storages.find((one) => one.host === host && one.name === storageOfVolume(named.volume));
    const why = await troubleOf(api, host, named, storage?.available === false);
    if (why === 'hidden') hidden ??= { ...named, why };
    else if (why) return { ...named, why };
  }
  return hidden;
}

/** @param seemsDown the cluster's list calls its storage unavailable. It also does so for some seconds after a host's boot. */
async function troubleOf(
  api: Reader,
  host: string,
  { volume, is }: NamedVolume,
  seemsDown: boolean,
): Promise<UnavailableVolume['why'] | undefined> {
  const isFile = is === 'medium' || is === 'snippet';
  // Proxmox creates a cloud-init drive again, and only a folder lets a disk be deleted while it is in use.
  const canBeDeleted = isFile || is === 'firmware' || (is === 'disk' && /\.(raw|qcow2|vmdk)$/.test(volume));
  if (!canBeDeleted && !seemsDown) return undefined;
  const found = await readPresence(api, host, { volume, is }).catch(
    onError([ProxmoxError], (error) => error as ProxmoxError),
  );
  if (found === 'there') return undefined;
  if (found === 'missing') return canBeDeleted ? 'deleted' : undefined;
  if (isFile) return found !== 'not listed' && found.status === 500 ? 'storage' : 'hidden';
  // A token that may not see the volume says nothing about its storage.
  return seemsDown && found !== 'not listed' && found.status !== 403 ? 'storage' : undefined;
}

/** An ISO counts only if its storage lists it. A start also reads a snippet on a storage without that content type. */
async function readPresence(
  api: Reader,
  host: string,
  { volume, is }: Pick<NamedVolume, 'volume' | 'is'>,
): ReturnType<typeof lookFor> {
  if (is !== 'medium') return lookFor(api, host, volume, is === 'snippet' ? 'snippets' : 'images');
  const listed = await readVolumes(api, host, storageOfVolume(volume), 'iso');
  return listed.some(({ volid }) => volid === volume) ? 'there' : 'missing';
}

interface VmPlace {
  vmId: number;
  host: string;
}

export function describeUnavailableVolume(
  node: string,
  vm: VmPlace,
  found: UnavailableVolume,
): Pick<FindingWith<'code' | 'message' | 'next'>, 'code' | 'object' | 'message' | 'next'> {
  const { key, volume, is, why } = found;
  const trouble = {
    storage: `the storage ${storageOfVolume(volume)} is not available on ${vm.host}`,
    deleted: `that ${is === 'firmware' ? 'volume' : 'file'} does not exist`,
    hidden: `it does not show whether that file exists`,
  }[why];
  const needs = is === 'medium' ? `its CD drive ${key} has ${volume}` : `its ${key} is ${volume}`;
  const message = `Proxmox ${why === 'hidden' ? 'may' : 'would'} refuse to start VM ${vm.vmId} of ${node}, because ${needs}, and ${trouble}.`;
  return { code: 'vm-cannot-start', object: key, message, next: wayOut(node, vm, found) };
}

function wayOut(node: string, { vmId, host }: VmPlace, found: UnavailableVolume): WayOut {
  const { key, volume, why } = found;
  const storage = storageOfVolume(volume);
  if (found.is === 'medium')
    return onHost('eject it, which the node does not notice', host, [
      'qm',
      'set',
      vmId,
      `--${key}`,
      'none,media=cdrom',
    ]);
  if (why === 'storage')
    return person(
      `Bring the storage ${storage} back on ${host}, and check again. If the VM must stop before that, shut it down in Proxmox.`,
    );
  if (why === 'hidden')
    return person(`Give the API token the privilege Datastore.Allocate on /storage/${storage}, which shows snippets.`);
  const replacing = (purpose: string): WayOut => newVm(`To ${purpose}`, [{ node, is: 'volume gone', volume }]);
  if (found.is === 'disk')
    return person(
      `Do not stop VM ${vmId}, which still has that file open. Back up its volumes from inside the cluster.
${replacing('give the node a new VM').text}`,
    );
  if (found.is !== 'snippet') return replacing('give the node a new VM');
  if (found.without === undefined)
    return person(
      `Restore that file, because the node may take its address or its name from it.
${replacing('give the node a new VM instead, which needs no snippet').text}`,
    );
  const change = found.without === '' ? ['--delete', key] : [`--${key}`, found.without];
  return onHost('start the VM without that file', host, ['qm', 'set', vmId, ...change]);
}
