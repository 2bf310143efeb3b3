import { basename, join } from 'node:path';
import { command } from '../real/command.js';
import type { Part } from '../real/parts/cache.js';
import { debianFiles } from '../real/parts/packages.js';

/** The series of Talos' own kernel. Before 6.15, Linux refuses the mounts that Talos makes outside of a container. */
export const KERNEL = '6.18.15+deb13-cloud-amd64';

const OF_HOST = ['qemu-system-x86', 'genisoimage'];
const OF_GUEST = ['busybox-static', 'udev', 'kmod', 'xfsprogs', 'cryptsetup-bin'];
const OF_IMAGER = [
  ...['grub-pc-bin', 'grub-efi-amd64-bin', 'grub2-common', 'systemd-boot-efi'],
  ...['dosfstools', 'mtools', 'squashfs-tools', 'cpio', 'zstd'],
];
export const LIBRARIES = 'usr/lib/x86_64-linux-gnu';
const LOADER = 'ld-linux-x86-64.so.2';

/** QEMU, and what Talos takes from other projects. It has its own C library, whatever the host's release is. */
export function debianPart(): Part {
  const options = {
    suites: ['trixie', 'trixie-backports'],
    alone: [`linux-image-${KERNEL}`],
    without: ['doc', 'man', 'locale'],
  };
  return debianFiles('vm-debian', [...OF_HOST, ...OF_GUEST, ...OF_IMAGER], options);
}

/** The command that runs a program of `debianPart` on the host. */
export function debianProgram(debian: string, name: string, ...args: string[]): [string, string[]] {
  const [loader, options] = loaderOf(debian);
  return [loader, [...options, '--argv0', name, join(debian, 'usr/bin', name), ...args]];
}

/** Programs of `debianPart`, as `programs` of a layout. */
export function debianTools(debian: string, names: string[]): Record<string, string> {
  return Object.fromEntries(names.map((name) => [`usr/bin/${name}`, join(debian, 'usr/bin', name)]));
}

/** Adds the libraries of `debianPart` that the `programs` of a layout need. */
export async function withLibraries(debian: string, programs: Record<string, string>): Promise<Record<string, string>> {
  const [loader, options] = loaderOf(debian);
  const files: Record<string, string> = { ...programs, [`usr/lib64/${LOADER}`]: loader };
  for (const program of Object.values(programs))
    for (const [, library = ''] of (await command(loader, [...options, '--list', program])).matchAll(/=> (\/.+) \(/g))
      files[`${LIBRARIES}/${basename(library)}`] = library;
  return files;
}

function loaderOf(debian: string): [string, string[]] {
  const folder = join(debian, LIBRARIES);
  return [join(folder, LOADER), ['--library-path', `${folder}:${folder}/systemd`]];
}
