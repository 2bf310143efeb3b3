import { valueAt } from '../runtime/values.js';
import { documentsOf } from '../talosForm/documents.js';
import { mappingsInList } from '../talosForm/mainDocument.js';
import { USER_VOLUMES } from './dataDisk.js';

/**
 * The directories that a machine configuration mounts from a data disk, for a machine that cannot show its mounts. The kubelet
 * sees /var/mnt read-only. So if Talos has not mounted a volume, the kubelet has not created a directory in its place, and no
 * PersistentVolume that needs one has got data on the system disk.
 */
export function configuredMounts(configuration: string): string[] {
  if (!configuration.includes('UserVolumeConfig')) return [];
  const documents = documentsOf(configuration);
  const writable = documents
    .flatMap((document) => mappingsInList(valueAt(document, ['machine', 'kubelet', 'extraMounts'])))
    .map(({ destination }) => `${String(destination)}/`.replace(/\/+$/, '/'));
  return (
    documents
      // Only a running machine shows whether its next VM could open an encrypted volume.
      .filter(({ kind, encryption }) => kind === 'UserVolumeConfig' && encryption === undefined)
      .filter((volume) => excludesSystemDisk(String(valueAt(volume, ['provisioning', 'diskSelector', 'match']))))
      .map(({ name }) => `${USER_VOLUMES}${String(name)}`)
      .filter((path) => !writable.some((other) => other.startsWith(`${path}/`) || `${path}/`.startsWith(other)))
  );
}

const NOT_SYSTEM_DISK = /^!\s*system_disk$/;
const LINK_OF_DATA_DISK = String.raw`\w+\.endsWith\(['"](_data\d*|-scsi[1-9]\d*)['"]\)`;
const BY_LINK = new RegExp(
  String.raw`^disk\.symlinks\.exists\(\w+,\s*${LINK_OF_DATA_DISK}(\s*\|\|\s*${LINK_OF_DATA_DISK})*\)$`,
);

/** Knows the selectors of the manual, also with further conditions. Any other one may match the system disk. */
function excludesSystemDisk(selector: string): boolean {
  const parts = selector.split('&&').map((part) => part.trim());
  const hasAlternative = parts.some((part) => /\|\||\?/.test(part) && !BY_LINK.test(part));
  const isNegated = /!\s*\(/.test(selector);
  return !hasAlternative && !isNegated && parts.some((part) => NOT_SYSTEM_DISK.test(part) || BY_LINK.test(part));
}
