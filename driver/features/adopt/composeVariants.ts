import { hasGpuDrivers, presentName } from '../../../config/nodes/conditions';
import { mayHaveGpu } from '../../../config/nodes/variants';
import { textsIn, type Mapping } from '../../../config/reading/values';
import type { Variant } from '../../../config/schema';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { pciDevicesOf } from './composeNodes';
import { nestedValue, asText } from './liveCluster';
import type { Pair } from './pairing';
import { needsDevice } from './sharing';
import { hasPredictableNames, isPredictableName, PREDICTABLE_NAMES } from '@prox-ops/operations/vmOptions/nicNames';
import { releaseInTag } from '../../../config/nodes/images';
import { customization } from '../../../config/shapes/images';
import type { Findings } from './findings';

export interface Variants {
  /** By node. */
  of: Record<string, Variant>;
  extensions: Record<Variant, string[]>;
  kernelArgs: Record<Variant, string[]>;
  customization: Record<Variant, Mapping>;
  secureBoot: Record<Variant, true>;
}

/**
 * One variant for each kind of template. The most common ones are `standard` and `gpu`. Nodes of a `groupOf` have their
 * own variant.
 */
export function composeVariants(pairs: Pair[]): Variants {
  const variants: Variants = {
    of: {},
    extensions: { standard: [] },
    kernelArgs: {},
    customization: {},
    secureBoot: {},
  };
  const describe = (name: Variant, { extensions, kernelArgs, customization, secureBoot }: Template): void => {
    variants.extensions[name] = extensions;
    if (kernelArgs.length > 0) variants.kernelArgs[name] = kernelArgs;
    if (Object.keys(customization).length > 0) variants.customization[name] = customization;
    if (secureBoot) variants.secureBoot[name] = true;
  };
  const kinds = [...Map.groupBy(pairs, (pair) => JSON.stringify([templateOf(pair), groupOf(pair, pairs)])).values()];
  for (const [index, same] of kinds.sort((left, right) => right.length - left.length).entries()) {
    const [first] = same as [Pair];
    const template = templateOf(first);
    const usual = template.gpuVariant ?? groupOf(first, pairs) ?? 'standard';
    const name = Object.values(variants.of).includes(usual) ? `image-${index + 1}` : usual;
    for (const { node } of same) variants.of[node.name] = name;
    describe(name, template);
  }
  const model = pairs.find(({ metal }) => !metal);
  // A new node has this variant, and no GPU.
  if (model && !Object.values(variants.of).includes('standard')) {
    const { extensions, ...template } = templateOf(model);
    describe('standard', {
      ...template,
      extensions: extensions.filter((one) => one.includes('/') && !needsDevice(one)),
    });
  }
  return variants;
}

/** A role cannot hold what only its VMs share, but the patches of a variant can. Undefined: the image alone decides. */
function groupOf({ node, metal }: Pair, all: Pair[]): 'metal' | 'vm-worker' | undefined {
  if (metal) return all.some((one) => !one.metal) ? 'metal' : undefined;
  const hasMetalWorker = all.some((one) => one.metal && one.node.role === 'worker');
  return node.role === 'worker' && hasMetalWorker ? 'vm-worker' : undefined;
}

/** Nodes without a GPU may have its drivers, too. The policies for the variant gpu need a mapping. */
function gpuVariantOf(pair: Pair): 'gpu' | 'nvidia' | undefined {
  const [devices, { extensions }] = [pciDevicesOf(pair), pair.node];
  if (devices.pci.length > 0 && hasGpuDrivers(extensions.map(presentName))) return 'gpu';
  return mayHaveGpu(devices) && needsDevice(extensions) ? 'nvidia' : undefined;
}

type Template = ReturnType<typeof templateOf>;

function templateOf(pair: Pair) {
  const { node, options, documents } = pair;
  const { extensions, kernelArgs } = node;
  // No installer runs on a new VM, so its arguments must be in the image.
  const installed = pair.metal
    ? []
    : textsIn(nestedValue(mainDocument(documents), 'machine', 'install', 'extraKernelArgs'));
  return {
    extensions,
    kernelArgs: withSameNames([...new Set([...kernelArgs, ...installed])], pair),
    customization: customizationOf(pair),
    secureBoot: node.secureBoot === true,
    // The tag and the digest belong to a release slot.
    repository: ownInstaller(pair)?.replace(/(:[^/]*)?(@.*)?$/, ''),
    gpuVariant: gpuVariantOf(pair),
    isVirtio: options['system']?.['interface'] === 'virtio0',
  };
}

/** Undefined if Talos has no NIC of the VM. */
function namesBySlot({ node: { links = [] }, options }: Pair): boolean | undefined {
  const own = options['net0']?.['macaddr']?.toLowerCase();
  const names = links.filter(({ mac }) => mac === own).map(({ name }) => name);
  return names.length === 0 ? undefined : names.some(isPredictableName);
}

/** The kernel arguments with which an image of prox-ops names the NICs as the machine does now. */
function withSameNames(kernelArgs: string[], pair: Pair): string[] {
  const bySlot = namesBySlot(pair);
  if (bySlot === undefined || bySlot === hasPredictableNames(kernelArgs)) return kernelArgs;
  return [...kernelArgs.filter((one) => !/^-?net\.ifnames\b/.test(one)), ...(bySlot ? [PREDICTABLE_NAMES] : [])];
}

/** Those of an image factory, and the plain one of Sidero Labs, also on a mirror. */
const NOT_OWN = /installer(-secureboot)?\/[0-9a-f]{64}[:@]|(^|\/)(siderolabs|talos-systems)\/installer(-base)?[:@]/;

function configuredInstaller({ documents }: Pair): string | undefined {
  const image = asText(nestedValue(mainDocument(documents), 'machine', 'install', 'image'));
  return image === undefined || NOT_OWN.test(image) ? undefined : image;
}

/** The installer of a node, if no image factory has built it. `talosctl upgrade` leaves the old tag in the configuration. */
function ownInstaller(pair: Pair): string | undefined {
  const image = configuredInstaller(pair);
  const tagged = image && releaseInTag(image);
  const { talos } = pair.node;
  return tagged && !talos.startsWith(tagged) ? image.replace(/@.*/, '').replace(`:${tagged}`, `:${talos}`) : image;
}

/** What the stack file can say of a node's schematic, besides its extensions and kernel arguments. */
function customizationOf({ node }: Pair): Mapping {
  const parts = Object.entries(node.customization ?? {});
  return Object.fromEntries(parts.filter(([key, value]) => customization.safeParse({ [key]: value }).success));
}

/** The key `images` of the release slot with these nodes; undefined if the factory has built all. */
export function composeImages(
  pairs: Pair[],
  variants: Record<string, string>,
  findings: Findings,
): Mapping | undefined {
  const images: Record<string, { installer: string }> = {};
  for (const pair of pairs) {
    const { name, customization: live = {} } = pair.node;
    const [installer, variant] = [ownInstaller(pair), variants[name] ?? 'standard'];
    for (const key of Object.keys(live).filter((one) => !(one in customizationOf(pair))))
      findings.differs(
        `${name}: customization.${key} of its schematic`,
        'set',
        'none',
        'build an own image with it',
        `The next image of ${name} will lack customization.${key} of its schematic, which the stack file has ` +
          'no key for. To keep it, build your own image.',
      );
    if (installer === undefined) continue;
    const kept = (images[variant] ??= { installer }).installer;
    const configured = configuredInstaller(pair) ?? '';
    if (kept !== configured)
      findings.differs(
        `${name}: machine.install.image`,
        configured,
        kept,
        'check that it runs this installer',
        `${name} will be upgraded with the installer ${kept}, although its configuration names ` +
          `${configured || 'none'}. Check that this is the installer that it runs.`,
      );
  }
  return Object.keys(images).length > 0 ? images : undefined;
}
