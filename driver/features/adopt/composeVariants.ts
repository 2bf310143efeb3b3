import { hasGpuDrivers, presentName } from '../../../config/nodes/conditions';
import { mayHaveGpu } from '../../../config/nodes/variants';
import { textsIn, type Mapping } from '../../../config/reading/values';
import type { Variant } from '../../../config/schema';
import { mainDocument } from '../../plan/machines/documents';
import { groupedBy } from '../../run/format';
import { customizationOf, ownInstaller } from './composeImages';
import { pciDevicesOf } from './composeNodes';
import { withSameNames } from './keepNicNames';
import { nestedValue } from './liveCluster';
import type { Pair } from './pairing';
import { needsDevice } from './sharing';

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
  const kinds = [...groupedBy(pairs, (pair) => JSON.stringify([templateOf(pair), groupOf(pair, pairs)])).values()];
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
