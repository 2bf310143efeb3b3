import { isDeepStrictEqual } from 'node:util';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { presentName } from '../../../config/nodes/conditions';
import { hasSecureBoot, isPrivateExtension, ownImageOf, type ImageKey } from '../../../config/nodes/images';
import { mapping, valueAt, type Mapping, listOf } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { variantExtensions } from '../../../config/nodes/variants';
import { oneLine, withoutSecrets } from './shown';

export interface LiveImage {
  schematic: string | undefined;
  /** With their publisher, except for private ones. Sorted. */
  extensions: string[];
  kernelArgs: string[];
  /** The other parts of its schematic. */
  customization?: Mapping;
  secureBoot?: boolean;
}

/** The image factory writes the schematic into its images. Others only list their extensions, without the publisher. */
export async function readImage(talos: Pick<TalosCli, 'specs'>, address: string): Promise<LiveImage> {
  const specs = await talos.specs(address, 'extensionstatuses');
  const [security] = await talos.specs(address, 'securitystates');
  const layers = specs.map((spec) => mapping(spec['metadata']) as Partial<Record<string, string>>);
  const { version: schematic, extraInfo = '' } = layers.find(({ name }) => name === 'schematic') ?? {};
  const { systemExtensions, extraKernelArgs, ...customization } = mapping(documentsOf(extraInfo)[0]?.['customization']);
  const names = layers.flatMap(({ name = '', author = '' }) => {
    if (name === 'schematic' || name === 'modules.dep') return [];
    const isOfficial = schematic !== undefined || isOfficialExtension(name, author);
    return isOfficial ? `siderolabs/${name}` : name;
  });
  const extensions = (valueAt(systemExtensions, ['officialExtensions']) as string[] | undefined) ?? names;
  return {
    schematic,
    extensions: extensions.toSorted(),
    kernelArgs: (extraKernelArgs as string[] | undefined) ?? [],
    customization,
    secureBoot: security?.['secureBoot'] === true,
  };
}

/** What the live image has, and the next one lacks. @param isIntended the stack file has described the live image. */
export function compareImage(
  config: StackConfig,
  key: ImageKey,
  live: LiveImage,
  isIntended: boolean,
): OptionDifference[] {
  // Only its builder knows what an own image has.
  const contents = ownImageOf(config, key) ? [] : compareContents(config, key, live, isIntended);
  if (live.secureBoot !== true || hasSecureBoot(config, key.variant)) return contents;
  // Never taken as intended: the firmware of this VM would refuse to boot an installer that is not signed.
  const toKeep = `set talos.secureBoot.${key.variant}: true`;
  return [
    ...contents,
    { setting: 'secureBoot', live: 'true', next: 'false', vanishes: true, isIntended: false, toKeep },
  ];
}

function compareContents(
  config: StackConfig,
  { variant }: ImageKey,
  live: LiveImage,
  isIntended: boolean,
): OptionDifference[] {
  const extensions = variantExtensions(config, variant).filter((name) => !isPrivateExtension(name));
  const next = { extensions, kernelArgs: config.talos.kernelArgs[variant] ?? [] };
  return (['extensions', 'kernelArgs'] as const).flatMap((setting) => {
    const kept = next[setting].map(presentName);
    const stays = (one: string): boolean => [one, `siderolabs/${one}`].some((name) => kept.includes(presentName(name)));
    const gone = live[setting].filter((one) => !stays(one));
    if (gone.length === 0) return [];
    const [was, will, missing] = [live[setting], next[setting], gone].map((list) => oneLine(withoutSecrets(list, [])));
    const isPrivate = setting === 'extensions' && gone.some(isPrivateExtension);
    const orOwn = isPrivate ? ' with siderolabs/ in front, or use an own image if the factory lacks it' : '';
    const toKeep = `add to talos.${setting}.${variant}: ${missing}${orOwn}`;
    return [{ setting, live: was, next: will, vanishes: true, isIntended, toKeep }];
  });
}

/** The names in github.com/siderolabs/extensions. Their manifests name a maker or a contributor as the author. */
const OFFICIAL =
  `amazon-ena amd-ucode amdgpu binfmt-misc bird2 bnx2-bnx2x btrfs chelsio-drivers chelsio-firmware cloudflared crun
  ctr drbd dvb-cx23885 dvb-m88ds3103 ecr-credential-provider fuse3 gasket-driver glibc gvisor gvisor-debug hailort
  i915 intel-ice-firmware intel-npu intel-ucode iscsi-tools kata-containers lldpd mdadm mei metal-agent nebula
  netbird newt nfs-utils nfsd nut-client nvme-cli qemu-guest-agent qlogic-firmware realtek-firmware soci-snapshotter
  spin stargz-snapshotter tailscale tenstorrent thunderbolt uinput usb-modem-drivers util-linux-tools
  v4l-uvc-drivers vmtoolsd-guest-agent wasmedge xe xen-guest-agent youki zerotier zfs`.split(/\s+/);

/** For an image that has no schematic, which would say so. */
function isOfficialExtension(name: string, author: string): boolean {
  return author.includes('Sidero') || OFFICIAL.includes(name) || /^(nonfree-kmod-)?nvidia[\w-]*$/.test(name);
}

/** The platform decides this as well, so another argument can have the same effect. `renamedNics` compares the names. */
export const NAMES_NICS = /^-?net\.ifnames\b/;

/**
 * Whether a machine has what a schematic describes, whatever the id of its image is. The id also depends on the order of the
 * extensions, and an image that no factory has built has none.
 */
export function hasContentsOf(live: LiveImage | undefined, schematic: string | undefined): boolean {
  if (!live || schematic === undefined) return false;
  const { systemExtensions, extraKernelArgs, ...customization } = mapping(documentsOf(schematic)[0]?.['customization']);
  const relevant = (args: unknown[]): unknown[] => args.filter((one) => !NAMES_NICS.test(String(one)));
  return isDeepStrictEqual(
    [live.extensions, relevant(live.kernelArgs), live.customization ?? {}],
    [
      listOf(valueAt(systemExtensions, ['officialExtensions'])).toSorted(),
      relevant(listOf(extraKernelArgs)),
      customization,
    ],
  );
}
