import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { command } from '../real/command.js';
import { layOut } from '../real/layout.js';
import type { Part } from '../real/parts/cache.js';
import { MERGED } from '../real/parts/packages.js';
import { GATEWAY } from '../real/site.js';
import { debianTools, KERNEL, LIBRARIES, withLibraries } from './debian.js';
import { type Sources, xfsProfile } from './initramfs.js';

/** prox-ops creates VMs for `nocloud`. A VM that was installed from the ISO runs `metal`. */
export const PLATFORMS = ['nocloud', 'metal'] as const;
export type Platform = (typeof PLATFORMS)[number];

/** What the image factory is asked for. */
export interface ImageOrder {
  initramfs: string;
  schematic: string;
  platform: Platform;
}

const OF_NOCLOUD = [
  // Until it is configured, Talos would ask public name servers and time servers. `metal` gets ours from DHCP.
  `ip=:::::::${GATEWAY}::${GATEWAY}`,
  // As for an adopted node whose NICs are called ens18 and ens19.
  '-net.ifnames',
];
const KERNEL_ARGUMENTS = [
  // Debian's kernel has no policy for these, and its modules have lost their signatures.
  ...['-selinux', 'apparmor=0', '-module.sig_enforce'],
  // These only save an emulated CPU time.
  ...['console=ttyS0', 'talos.dashboard.disabled=1', 'talos.auditd.disabled=1'],
  ...['nopti', 'mitigations=off', '-init_on_alloc', 'init_on_alloc=0'],
];
const ASSETS = 'usr/install/amd64';

/** The file `disk.raw`: what the image factory makes. */
export function diskImagePart(sources: Sources, order: ImageOrder): Part {
  return {
    name: 'vm-disk',
    inputs: [JSON.stringify(order), readFileSync(__filename, 'utf8')],
    async make(output: string, scratch: string): Promise<void> {
      const image = await runImager(sources, scratch, order, 'image');
      await command('cp', ['--sparse=always', image, join(output, 'disk.raw')]);
    },
  };
}

/** The files of an installer image. */
export function installerPart(sources: Sources, order: ImageOrder): Part {
  return {
    name: 'vm-installer',
    inputs: [JSON.stringify(order), readFileSync(__filename, 'utf8')],
    async make(output: string, scratch: string): Promise<void> {
      const uki = await runImager(sources, scratch, order, 'uki');
      await layOutInstaller(output, sources, ['grub-install', 'grub-mkimage'], ['i386-pc']);
      layOut(output, { programs: { [`${ASSETS}/vmlinuz.efi`]: uki } });
    },
  };
}

async function layOutInstaller(
  root: string,
  { debian, boot }: Sources,
  tools: string[],
  grubs: string[],
): Promise<void> {
  layOut(root, MERGED);
  layOut(root, {
    folders: ['usr/lib/grub', 'etc', 'tmp', 'dev', 'proc'],
    programs: {
      ...(await withLibraries(debian, debianTools(debian, tools))),
      'usr/bin/installer': join(boot, 'installer'),
    },
  });
  await command('cp', ['-a', ...grubs.map((name) => join(debian, 'usr/lib/grub', name)), join(root, 'usr/lib/grub')]);
}

/** Runs Talos' imager in its own root, without a network and without privileges on the host. @returns its file. */
async function runImager(
  sources: Sources,
  scratch: string,
  { initramfs, schematic, platform }: ImageOrder,
  kind: 'image' | 'uki',
): Promise<string> {
  const { debian, version } = sources;
  const root = join(scratch, 'root');
  const tools = ['grub-mkimage', 'mkfs.xfs', 'mkfs.vfat', 'mcopy', 'mksquashfs', 'cpio', 'zstd'];
  await layOutInstaller(root, sources, tools, ['i386-pc', 'x86_64-efi']);
  // The C library loads these for mcopy and mksquashfs.
  const loaded = ['gconv', 'libgcc_s.so.1'].map((name) => join(debian, LIBRARIES, name));
  await command('cp', ['-a', ...loaded, join(root, LIBRARIES)]);
  const profile = {
    baseProfileName: kind === 'image' ? platform : 'metal-uki',
    arch: 'amd64',
    platform,
    version,
    customization: { extraKernelArgs: [...(platform === 'nocloud' ? OF_NOCLOUD : []), ...KERNEL_ARGUMENTS] },
    input: { systemExtensions: [{ tarballPath: '/schematic.tar' }] },
    output: { kind, outFormat: 'raw' },
  };
  layOut(root, {
    texts: { ...xfsProfile(debian), 'profile.yaml': stringify(profile) },
    programs: {
      [`${ASSETS}/vmlinuz`]: join(debian, `boot/vmlinuz-${KERNEL}`),
      [`${ASSETS}/initramfs.xz`]: join(initramfs, 'initramfs'),
      [`${ASSETS}/systemd-stub.efi`]: join(debian, 'usr/lib/systemd/boot/efi/linuxx64.efi.stub'),
      [`${ASSETS}/systemd-boot.efi`]: join(debian, 'usr/lib/systemd/boot/efi/systemd-bootx64.efi'),
    },
    links: { 'usr/bin/imager': 'installer' },
  });
  await packSchematic(schematic, join(scratch, 'schematic'), join(root, 'schematic.tar'));
  const devices = 'for name in null urandom; do touch dev/$name; mount --bind /dev/$name dev/$name; done';
  const imager = `${devices}; mount -t proc proc proc; exec unshare --root=. /usr/bin/imager - --output /out <profile.yaml`;
  await command('unshare', ['--map-root-user', '--mount', '--net', '--pid', '--fork', 'sh', '-ec', imager], {
    cwd: root,
    env: { PATH: '/usr/bin:/bin' },
  });
  return join(root, 'out', kind === 'image' ? `${platform}-amd64.raw` : `${platform}-amd64-uki.efi`);
}

/** The factory adds an empty extension whose version is the id of the schematic. */
async function packSchematic(version: string, folder: string, file: string): Promise<void> {
  const metadata = { name: 'schematic', version, compatibility: { talos: { version: '>= 1.0.0' } } };
  layOut(folder, { folders: ['rootfs'], texts: { 'manifest.yaml': stringify({ version: 'v1alpha1', metadata }) } });
  await command('tar', ['--create', '--file', file, '-C', folder, 'manifest.yaml', 'rootfs']);
}
