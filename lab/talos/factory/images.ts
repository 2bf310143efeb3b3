import type { TalosImage } from '../../world/world.js';

/** A disk image of the factory, parsed from its path. */
export interface ImageReference {
  schematic: string;
  version: string;
  /** nocloud, metal ... */
  platform: string;
  /** amd64, arm64 */
  architecture: string;
  secureboot: boolean;
  /** raw, raw.xz, qcow2, iso ... */
  format: string;
}

/** An installer image: `<factory>/<platform>-installer[-secureboot]/<schematic>:<version>`. */
export type InstallerReference = TalosImage;

/** Id of the schematic without customization. */
export const EMPTY_SCHEMATIC = '376567988ad370138ad8b2698212367b8edcb69b5fd68c80be1f2ec7d603b4ba';

/** Parses the URL or path of a disk image. Accepts any host. */
export function readImageUrl(url: string): ImageReference | undefined {
  const path = url.replace(/^[a-z]+:\/\/[^/]+/, '').replace(/[?#].*$/, '');
  const match = /^\/image\/([0-9a-f]{64})\/(v[^/]+)\/([a-z0-9]+)-(amd64|arm64)(-secureboot)?\.([a-z0-9.]+)$/.exec(path);
  if (!match) return undefined;
  const [, schematic, version, platform, architecture, secureboot, format] = match as unknown as string[];
  return {
    schematic: schematic!,
    version: version!,
    platform: platform!,
    architecture: architecture!,
    secureboot: secureboot !== undefined,
    format: format!,
  };
}

/**
 * Parses the name of an installer image: from an image factory (any host, old or new format), or from Sidero Labs,
 * which has no extensions.
 */
export function readInstallerImage(name: string): InstallerReference | undefined {
  const official = /^ghcr\.io\/siderolabs\/installer(?:-base)?:(v[0-9][\w.-]*)$/.exec(name);
  if (official) return { schematic: EMPTY_SCHEMATIC, version: official[1]! };
  const [, platform = 'metal', signed, schematic, version] =
    /^[^/]+\/(?:([a-z0-9]+)-)?installer(-secureboot)?\/([0-9a-f]{64}):(v[0-9][\w.-]*)$/.exec(name) ?? [];
  if (schematic === undefined || version === undefined) return readOwnImage(name);
  return { schematic, version, ...(platform === 'metal' && { platform }), ...(signed && { signed: true as const }) };
}

/**
 * Images that a user has built, with the guest agent and one private extension. On any host, `own/EXTENSION:VERSION` is an
 * installer, with any digest, and `own/EXTENSION/VERSION/nocloud-amd64.raw` is a disk image. They report no schematic.
 */
export function readOwnImage(name: string): TalosImage | undefined {
  const [, extension, version, digest = ''] =
    /\/own\/([a-z0-9-]+)[:/](v\d[\w.-]*)(?:@sha256:([0-9a-f]{64})|\/nocloud-amd64\.(?:raw|qcow2))?$/.exec(name) ?? [];
  return version === undefined ? undefined : { schematic: `own/${extension}@${digest}`, version };
}
