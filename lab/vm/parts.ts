import { ensurePart, type Report } from '../real/parts/cache.js';
import { goPrograms, TALOS, talosModule } from '../real/parts/go-programs.js';
import { ensureParts, type Parts } from '../real/parts/index.js';
import type { RealRelease } from '../real/site.js';
import { debianPart } from './debian.js';
import { diskImagePart, installerPart, type Platform } from './imager.js';
import { initramfsPart } from './initramfs.js';

const RELEASES = [
  { talos: 'v1.12.6', kubernetes: 'v1.33.4', etcd: '3.6' },
  { talos: 'v1.13.0', kubernetes: 'v1.34.3', etcd: '3.6' },
] as const satisfies RealRelease[];
export const [EARLIER_RELEASE, RELEASE] = RELEASES;
/** An installer may have the same Talos as the disk image. Its schematic shows which of the two has booted. */
export const SCHEMATICS = { disk: 'd'.repeat(64), installer: 'e'.repeat(64) } as const;

/** Folders in the cache. */
export interface VmParts {
  platform: Platform;
  real: Parts;
  debian: string;
  /** Of `RELEASE`. The imager of the earlier one needs loop devices, which a user namespace lacks. */
  disk: string;
  /** By Talos release. */
  installers: Record<string, string>;
}

const BOOT = { init: `${TALOS}/internal/app/init`, installer: `${TALOS}/cmd/installer` };

/** Builds or downloads what the cache lacks. */
export async function ensureVmParts(platform: Platform, report: Report): Promise<VmParts> {
  const debian = await ensurePart(debianPart(), report);
  const real = await ensureParts(RELEASES, report);
  const parts: VmParts = { platform, real, debian, disk: '', installers: {} };
  for (const { talos: version } of RELEASES) {
    const boot = await ensurePart(await goPrograms(`talos-boot-${version}`, talosModule(version), BOOT), report);
    const sources = { parts: real, version, debian, boot };
    const initramfs = await ensurePart(initramfsPart(sources), report);
    const installer = installerPart(sources, { initramfs, platform, schematic: SCHEMATICS.installer });
    parts.installers[version] = await ensurePart(installer, report);
    if (version === RELEASE.talos)
      parts.disk = await ensurePart(
        diskImagePart(sources, { initramfs, platform, schematic: SCHEMATICS.disk }),
        report,
      );
  }
  return parts;
}
