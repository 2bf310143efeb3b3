import type { NodeMachine } from '../clients/ownMachine.js';
import { type TalosCli, TalosError } from '../clients/talos.js';
import { messageOf } from '../runtime/errors.js';
import { named } from '../runtime/words.js';

interface Disk {
  dev_path?: string;
  symlinks?: string[];
}

interface Volume {
  dev_path?: string;
  parent?: string;
  /** Its file system or partition table. Empty if Talos knows none. */
  name?: string;
  partition_label?: string;
}

type DiskReader = Pick<TalosCli, 'maintenanceSpecs' | 'specs'>;

/** The partitions of an installed Talos, with its user, raw and swap volumes. */
const OF_TALOS = /^(EFI|BIOS|BOOT|META|STATE|EPHEMERAL|IMAGECACHE|[urs]-.+)$/;

/**
 * Call before a physical machine gets its first configuration, which erases its install disk. The names of disks may change with
 * each boot, so the stack file alone does not show that this is the disk that its owner has meant.
 * @throws Error if the disk has anything but Talos, or cannot be read.
 */
export async function refuseUsedInstallDisk(node: NodeMachine, installDisk: string, talos: DiskReader): Promise<void> {
  const { name, address } = node;
  const talosctl = (words: string): string => `talosctl -n ${address} ${words} --insecure`;
  const unread = (why: string): Error =>
    new Error(
      `${name} was not configured, because Talos would erase ${installDisk}, and ${why}. ` +
        `Check metal.installDisk against the disks of the machine: ${talosctl('get discoveredvolumes')}`,
    );
  const found = await readDisks(talos, address).catch((error: unknown) => {
    throw unread(`that disk could not be read (${messageOf(error)})`);
  });
  if (!found) return;
  const path = found.disks.find((disk) => [disk.dev_path, ...(disk.symlinks ?? [])].includes(installDisk))?.dev_path;
  const whole = found.volumes.find(({ dev_path: other }) => other === path);
  if (path === undefined || !whole) throw unread('the machine does not show what is on that disk');
  const device = path.replace('/dev/', '');
  const contents = foreignContents(
    whole,
    found.volumes.filter(({ parent }) => parent === device),
  );
  if (contents.length === 0) return;
  throw new Error(
    `${name} was not configured, because Talos would erase ${installDisk}, which has ${named(contents)}. ` +
      'If you have meant another disk, set metal.installDisk to its link in /dev/disk/by-id.\n' +
      `To delete everything on this one: ${talosctl(`wipe disk ${device}`)}\nThen run the same command again.`,
  );
}

/** @returns undefined for a machine that accepts our certificate. It has its configuration, and installs nothing. */
async function readDisks(
  talos: DiskReader,
  address: string,
): Promise<{ disks: Disk[]; volumes: Volume[] } | undefined> {
  try {
    await talos.specs(address, 'disks');
    return undefined;
  } catch (error) {
    if (!(error instanceof TalosError) || error.trouble !== 'foreign') throw error;
  }
  const [disks, volumes] = await Promise.all([
    talos.maintenanceSpecs(address, 'disks'),
    talos.maintenanceSpecs(address, 'discoveredvolumes'),
  ]);
  return { disks, volumes };
}

/** Other systems also call a partition EFI or BOOT, so those are Talos' only next to META or STATE. */
function foreignContents(whole: Volume, partitions: Volume[]): string[] {
  const hasTalos = partitions.some(({ partition_label: label }) => label === 'META' || label === 'STATE');
  const foreign = partitions.filter(({ partition_label: label = '' }) => !(hasTalos && OF_TALOS.test(label)));
  return [
    ...(whole.name && whole.name !== 'gpt' ? [`data (${whole.name})`] : []),
    ...foreign.map(({ dev_path: path, name }) => `the partition ${path}${name ? ` (${name})` : ''}`),
  ];
}
