import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import semver from 'semver';
import type { NodeConfig, Slot, StackConfig, Variant } from '../schema';
import type { OwnImage } from '../shapes/images';
import { hardwareOf, TEMPLATE_DISK } from './placement';

type Images = Pick<StackConfig, 'talos' | 'releases'>;

/** Which image a node or a template has. */
export interface ImageKey {
  slot: Slot;
  variant: Variant;
}

export function imageKeyOf(
  { releases }: Pick<StackConfig, 'releases'>,
  { release, variant }: Pick<NodeConfig, 'release' | 'variant'>,
): ImageKey {
  return { slot: release ?? releases.active, variant };
}

/** Undefined if the image factory builds it. */
export function ownImageOf({ releases }: Pick<Images, 'releases'>, { slot, variant }: ImageKey): OwnImage | undefined {
  return releases[slot]?.images?.[variant];
}

/** Two slots may differ only in their own installers. @param schematic of a release that the node has run. */
export function hasImageOf(config: StackConfig, slot: Slot, node: string, schematic: string | undefined): boolean {
  const installer = ownImageOf(config, { slot, variant: config.nodes[node]?.variant ?? '' })?.installer;
  return installer === (isOwnInstaller(schematic) ? schematic : undefined);
}

export function hasSecureBoot({ talos }: Pick<Images, 'talos'>, variant: Variant | undefined): boolean {
  return variant !== undefined && talos.secureBoot?.[variant] === true;
}

export function isPrivateExtension(name: string): boolean {
  return !name.includes('/');
}

/** The Talos release that the tag of an installer names, if any. */
export function releaseInTag(installer: string): string | undefined {
  return /:(v1\.(?:[5-9]|\d\d)\.\d+)[\w.-]*(?:@|$)/.exec(installer)?.[1];
}

export interface NoDisk {
  because: string;
  /** What makes a new VM possible, as a sentence. */
  remedy: string;
}

/** Why no VM can be created from an image; undefined if one can. Such an image has no templates. */
export function whyNoDisk(config: Images, key: ImageKey): NoDisk | undefined {
  const [own, talos] = [ownImageOf(config, key), config.releases[key.slot]?.talos];
  const at = `releases.${key.slot}.images.${key.variant}`;
  if (own) return own.disk ? undefined : { because: `${at} has only an installer`, remedy: `Add ${at}.disk.` };
  if (talos === undefined || !hasSecureBoot(config, key.variant) || semver.minor(talos) >= 14) return undefined;
  // The firmware of a new VM has no keys, and would boot anything.
  return {
    because: `the disk image of Talos ${talos} does not enrol the keys for Secure Boot`,
    remedy: 'Use Talos v1.14 or newer.',
  };
}

/**
 * The same for a node, whose disk may also be too small for a clone. Undefined for one without a VM, which needs no disk image.
 * @param image default: the one that the stack file gives it.
 */
export function noDiskFor(
  config: Images & Pick<StackConfig, 'nodes' | 'roles'>,
  name: string,
  image?: ImageKey,
): NoDisk | undefined {
  const node = config.nodes[name];
  if (!node || node.metal) return undefined;
  return whyNoDisk(config, image ?? imageKeyOf(config, node)) ?? tooSmallForClone(config, node);
}

function tooSmallForClone(config: Pick<StackConfig, 'roles'>, node: NodeConfig): NoDisk | undefined {
  const { disk } = hardwareOf(config, node);
  if (disk >= TEMPLATE_DISK) return undefined;
  const key = node.hardware.disk === undefined ? `roles.${node.role}.disk` : "the node's hardware.disk";
  return {
    because: `a system disk of ${disk} GiB is smaller than that of the template`,
    remedy: `Set ${key} to ${TEMPLATE_DISK} or more.`,
  };
}

export function noNewVm(node: string, { because, remedy }: NoDisk): string {
  return `${node} cannot get a new VM, because ${because}. ${remedy}`;
}
