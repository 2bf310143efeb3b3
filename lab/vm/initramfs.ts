import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { labRoot } from '../locations.js';
import { command } from '../real/command.js';
import { layOut } from '../real/layout.js';
import type { Part } from '../real/parts/cache.js';
import { talosSources } from '../real/parts/go-programs.js';
import type { Parts } from '../real/parts/index.js';
import { MERGED } from '../real/parts/packages.js';
import { talosLayout } from '../real/rootfs.js';
import { debianProgram, debianTools, KERNEL, withLibraries } from './debian.js';

export interface Sources {
  parts: Parts;
  version: string;
  /** Folders of the cache: that of `debianPart`, and the one with Talos' init and installer. */
  debian: string;
  boot: string;
}

/** In this order, with what they depend on. The VM has no other modules. */
const MODULES = [
  ...['loop', 'squashfs', 'overlay', 'configfs', 'xfs', 'vfat', 'nls_cp437', 'nls_ascii', 'nls_utf8', 'isofs'],
  ...['button', 'sd_mod', 'sr_mod', 'ahci', 'virtio_scsi', 'virtio_net', 'nf_conntrack', 'nf_tables', 'br_netfilter'],
  ...['aesni_intel', 'dm_crypt'],
];
const UDEV_RULES = ['60-persistent-storage', '75-net-description', '80-net-setup-link'];
const APPLETS = ['sh', 'mount', 'mkdir', 'cat', 'sync', 'stat', 'ls'];

export function vmScript(name: string): string {
  return join(labRoot(), 'vm', 'scripts', name);
}

/** The file `initramfs`: Talos' init and root file system. It is not compressed, which saves an emulated CPU time. */
export function initramfsPart(sources: Sources): Part {
  const { debian, boot } = sources;
  const scripts = ['init', 'udevadm', 'cryptsetup'].map(vmScript);
  const recipe = [__filename, join(labRoot(), 'vm/debian.ts'), ...scripts].map((file) => readFileSync(file, 'utf8'));
  return {
    name: 'vm-initramfs',
    inputs: [debian, boot, JSON.stringify(talosLayout(sources.parts, sources.version)), sources.parts.runc, ...recipe],
    async make(output: string, scratch: string): Promise<void> {
      const [root, files] = [join(scratch, 'root'), join(scratch, 'initramfs')];
      const busybox = join(debian, 'usr/bin/busybox');
      layOut(files, {
        folders: ['modules'],
        programs: { init: vmScript('init'), 'talos-init': join(boot, 'init'), busybox },
      });
      await copyModules(debian, join(scratch, 'modules'), join(files, 'modules'));
      await layOutRoot(root, sources);
      const squash = [root, join(files, 'rootfs.sqsh'), '-comp', 'lz4', '-Xhc', '-all-root', '-no-xattrs'];
      await command(...debianProgram(debian, 'mksquashfs', ...squash));
      const pack = '"$0" find . | "$0" cpio -o -H newc -R 0:0 >"$1"';
      await command('sh', ['-c', pack, busybox, join(output, 'initramfs')], { cwd: files });
    },
  };
}

/** Numbered in the order of loading. Without compression, signature and type information, they load much faster. */
async function copyModules(debian: string, tree: string, folder: string): Promise<void> {
  layOut(tree, { folders: ['lib/modules'] });
  await command('cp', ['-a', join(debian, 'usr/lib/modules', KERNEL), join(tree, 'lib/modules')]);
  await command(...debianProgram(debian, 'depmod', '--basedir', tree, KERNEL));
  const list = ['--dirname', tree, '--set-version', KERNEL, '--config', '/dev/null', '--show-depends', '--all'];
  const listed = await command(...debianProgram(debian, 'modprobe', ...list, ...MODULES));
  for (const [index, packed] of [...new Set(listed.match(/(?<=^insmod ).+\.xz/gm))].entries()) {
    await command(join(debian, 'usr/bin/busybox'), ['unxz', packed]);
    const file = packed.replace(/\.xz$/, '');
    await command('objcopy', ['--remove-section=.BTF', file, join(folder, `${100 + index}-${basename(file)}`)]);
  }
}

async function layOutRoot(root: string, { parts, version, debian }: Sources): Promise<void> {
  const ofDebian = (path: string): string => readFileSync(join(debian, path), 'utf8');
  const rules = UDEV_RULES.map((name) => `usr/lib/udev/rules.d/${name}.rules`);
  const tools = {
    ...debianTools(debian, ['mkfs.xfs', 'xfs_growfs', 'xfs_repair']),
    'usr/libexec/udevadm': join(debian, 'usr/bin/udevadm'),
    'usr/libexec/cryptsetup': join(debian, 'usr/bin/cryptsetup'),
    'usr/lib/udev/scsi_id': join(debian, 'usr/lib/udev/scsi_id'),
    'usr/bin/runc': join(parts.runc, 'runc'),
  };
  const nicNames = join(await talosSources(version), 'hack/udevd/99-default.link');
  layOut(root, MERGED);
  layOut(root, talosLayout(parts, version));
  layOut(root, {
    folders: ['run', 'tmp', 'boot/EFI', 'usr/lib/firmware', 'usr/etc', 'usr/local/share', '.extra'],
    texts: {
      ...Object.fromEntries(rules.map((path) => [path, ofDebian(path)])),
      ...xfsProfile(debian),
      'usr/lib/systemd/network/99-default.link': readFileSync(nicNames, 'utf8'),
      [`usr/lib/modules/${KERNEL}/modules.dep`]: '',
      [`usr/lib/modules/${KERNEL}/modules.builtin`]: '',
    },
    programs: {
      ...(await withLibraries(debian, tools)),
      'usr/bin/udevadm': vmScript('udevadm'),
      'usr/bin/cryptsetup': vmScript('cryptsetup'),
      'usr/bin/busybox': join(debian, 'usr/bin/busybox'),
    },
    links: {
      ...Object.fromEntries(APPLETS.map((name) => [`usr/bin/${name}`, 'busybox'])),
      'usr/bin/systemd-udevd': '../libexec/udevadm',
      'usr/bin/poweroff': 'init',
    },
  });
}

/** Talos asks mkfs.xfs for the profile of its kernel, which Debian's release does not have yet. */
export function xfsProfile(debian: string): Record<string, string> {
  const folder = 'usr/share/xfsprogs/mkfs';
  return { [`${folder}/lts_6.18.conf`]: readFileSync(join(debian, folder, 'lts_6.12.conf'), 'utf8') };
}
