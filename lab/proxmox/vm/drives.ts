import { badParameters, refusal } from '../errors.js';
import { parseProperties, printProperties, printSize, splitList, type Properties } from '../property-string.js';
import type { Volume, Volumes } from '../volumes.js';
import type { Config, Vm } from './model.js';

const DRIVE = /^(ide[0-3]|sata[0-5]|scsi([0-9]|[12][0-9]|30)|virtio([0-9]|1[0-5])|efidisk0|tpmstate0)$/;
const NEW_DISK = /^([^/:\s]+):(\d+(?:\.\d+)?)$/;
const CLOUD_INIT = /[:/]vm-\d+-cloudinit(\.\w+)?$/;

/** Fixed sizes that a request doesn't set. */
const CLOUD_INIT_BYTES = 4 * 2 ** 20;
const EFI_BYTES = 528 * 2 ** 10;
const TPM_BYTES = 4 * 2 ** 20;

/** Where a drive's volumes are created: the storages, and the VM that owns them. */
export interface DriveSite {
  volumes: Volumes;
  vmid: number;
  host: string;
}

export function isDrive(key: string): boolean {
  return DRIVE.test(key);
}

export function parseDrive(value: string): Properties & { file: string } {
  return { file: 'none', ...parseProperties(value, 'file') };
}

export function printDrive(drive: Properties): string {
  return printProperties(drive, 'file');
}

/** A drive without its own volume: `none`, a host's drive, an ISO image. */
export function isCdrom(drive: Properties): boolean {
  return (drive.media === 'cdrom' || drive.file === 'none' || drive.file === 'cdrom') && !isCloudInitDrive(drive);
}

export function isCloudInitDrive(drive: Properties): boolean {
  return CLOUD_INIT.test(drive.file ?? '');
}

/** Drives with their own volume, optionally including unused ones. */
export function ownDrives(config: Config, unused = false): { key: string; drive: Properties & { file: string } }[] {
  return Object.keys(config)
    .filter((key) => isDrive(key) || (unused && /^unused\d+$/.test(key)))
    .sort()
    .map((key) => ({ key, drive: parseDrive(config[key]!) }))
    .filter(({ drive }) => !isCdrom(drive));
}

/** The CD drives that have an ISO of a storage. */
export function mediaOf(config: Config): { key: string; file: string }[] {
  const drives = Object.keys(config).flatMap((key) => (isDrive(key) ? { key, drive: parseDrive(config[key]!) } : []));
  return drives.flatMap(({ key, drive }) =>
    isCdrom(drive) && drive.file.includes(':') ? { key, file: drive.file } : [],
  );
}

/** The cloud-init drive's key, if there is one. */
export function cloudInitKey(config: Config): string | undefined {
  return ownDrives(config).find(({ drive }) => isCloudInitDrive(drive))?.key;
}

/**
 * @throws PveError for a clipboard without a screen, and for a PCI device without a mapping: only root@pam may set one, and
 * the lab has no such token.
 */
export function checkDevices(params: Config): void {
  const { type = 'std', clipboard } = parseProperties(params.vga ?? '', 'type');
  if (clipboard === 'vnc' && /^(serial|none)/.test(type))
    throw refusal(`vga type ${type} is not compatible with VNC clipboard`);
  for (const key of Object.keys(params).filter((name) => /^hostpci\d+$/.test(name))) {
    const { host, mapping } = parseProperties(params[key]!, 'host');
    if (host !== undefined) throw refusal(`only root can set '${key}' config for non-mapped devices`);
    if (mapping === undefined) throw refusal("either 'host' or 'mapping' must be set.");
  }
}

/** @throws PveError for what is wrong regardless of the storages. */
export function checkDrives(params: Config): void {
  for (const [key, value] of Object.entries(params).filter(([name]) => isDrive(name))) {
    const drive = parseDrive(value);
    if (['mbps', 'mbps_rd', 'mbps_wr'].some((limit) => Number(drive[`${limit}_max`]) && !Number(drive[limit])))
      throw badParameters({ [key]: 'unable to parse drive options' });
    if (drive['import-from'] === undefined) continue;
    const match = NEW_DISK.exec(drive.file);
    if (!match || Number(match[2]) !== 0) {
      const use = `use <storage ID>:0,import-from=<source>`;
      throw badParameters({ [key]: `'import-from' requires special syntax - ${use}` });
    }
  }
}

/**
 * Creates what a drive's value requests: a new disk (`storage:GB`), an imported one, a cloud-init drive, or nothing
 * when the volume exists. Returns the value to store, and the volume if one was created.
 * @throws PveError when a storage refuses; no volume is left then.
 */
export function attachDrive(
  site: DriveSite,
  key: string,
  value: string,
  config: Config,
): { value: string; made?: Volume } {
  const drive: Properties = parseDrive(value);
  const source = drive['import-from'];
  delete drive['import-from'];
  // The volume's real size counts, not the requested one.
  delete drive.size;
  // Before isCdrom: a new cloud-init drive also has media=cdrom.
  if (drive.file!.endsWith(':cloudinit')) return attachCloudInit(site, key, drive, config);
  if (isCdrom(drive)) return { value: printDrive(drive) };
  const wanted = NEW_DISK.exec(drive.file!);
  if (!wanted) {
    const bytes = site.volumes.get(drive.file!, site.host).bytes;
    return { value: printDrive({ ...drive, size: printSize(bytes) }) };
  }
  const made = source
    ? importDisk(site, wanted[1]!, source)
    : allocate(site, wanted[1]!, fixedBytes(key) ?? Number(wanted[2]) * 2 ** 30);
  delete drive.format;
  return { value: printDrive({ ...drive, file: made.volid, size: printSize(made.bytes) }), made };
}

function attachCloudInit(
  site: DriveSite,
  key: string,
  drive: Properties,
  config: Config,
): { value: string; made: Volume } {
  const other = cloudInitKey(config);
  if (other !== undefined && other !== key)
    throw refusal(`${key} - cloud-init drive is already attached at '${other}'`);
  const storage = drive.file!.slice(0, -':cloudinit'.length);
  const made = site.volumes.allocate({ ...site, storage, bytes: CLOUD_INIT_BYTES, suffix: 'cloudinit' });
  delete drive.format;
  return { value: printDrive({ ...drive, file: made.volid, media: 'cdrom' }), made };
}

/** The disk gets the image's size and content; a later resize grows it. */
function importDisk(site: DriveSite, storage: string, source: string): Volume {
  try {
    const image = site.volumes.get(source, site.host);
    return allocate(site, storage, image.bytes, image);
  } catch (error) {
    throw refusal(`cannot import from '${source}' - ${(error as Error).message}`);
  }
}

function allocate(site: DriveSite, storage: string, bytes: number, source?: Volume): Volume {
  const content = source && { content: structuredClone(source.content) };
  return site.volumes.allocate({ ...site, storage, bytes, ...content });
}

function fixedBytes(key: string): number | undefined {
  if (key === 'efidisk0') return EFI_BYTES;
  return key === 'tpmstate0' ? TPM_BYTES : undefined;
}

/** Keeps a detached volume as the next free `unusedN`. A cloud-init drive is deleted. */
export function detachDrive(site: DriveSite, config: Config, value: string): void {
  const drive = parseDrive(value);
  if (isCdrom(drive)) return;
  const volume = site.volumes.find(drive.file, site.host);
  if (!volume) return;
  if (isCloudInitDrive(drive)) return site.volumes.free(volume);
  if (volume.owner === site.vmid) addUnused(config, volume.volid);
}

/** Lists a volume as the next free `unusedN`. */
export function addUnused(config: Config, volid: string): void {
  let number = 0;
  while (config[`unused${number}`] !== undefined) number += 1;
  config[`unused${number}`] = volid;
}

export function awaitsDetach({ config, power }: Vm, key: string): boolean {
  return isDrive(key) && config[key] === undefined && !hasDiskHotplug(power?.config);
}

export function hasDiskHotplug({ hotplug = '1' }: Config = {}): boolean {
  return hotplug === '1' || splitList(hotplug).includes('disk');
}
