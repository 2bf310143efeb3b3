import type { Mapping } from '../../../config/reading/values';
import type { Variant } from '../../../config/schema';
import { mainDocument } from '../../plan/machines/documents';
import { groupedBy } from '../../run/format';
import { customizationOf, ownInstaller } from './composeImages';
import { withSameNames } from './keepNicNames';
import { at, strings } from './liveCluster';
import type { Pair } from './pairing';
import { numbered } from './properties';

export interface Variants {
  /** By node. */
  of: Record<string, Variant>;
  extensions: Record<Variant, string[]>;
  kernelArgs: Record<Variant, string[]>;
  customization: Record<Variant, Mapping>;
  secureBoot: Record<Variant, true>;
}

/** One variant for each kind of template. The most common ones are `standard` and `gpu`. */
export function composeVariants(pairs: Pair[]): Variants {
  const variants: Variants = {
    of: {},
    extensions: { standard: [] },
    kernelArgs: {},
    customization: {},
    secureBoot: {},
  };
  const kinds = [...groupedBy(pairs, (pair) => JSON.stringify(templateOf(pair))).values()];
  for (const [index, same] of kinds.sort((left, right) => right.length - left.length).entries()) {
    const { extensions, kernelArgs, customization, secureBoot, hasGpu } = templateOf(same[0] as Pair);
    const usual = hasGpu ? 'gpu' : 'standard';
    const name = Object.values(variants.of).includes(usual) ? `image-${index + 1}` : usual;
    for (const { node } of same) variants.of[node.name] = name;
    variants.extensions[name] = extensions;
    if (kernelArgs.length > 0) variants.kernelArgs[name] = kernelArgs;
    if (Object.keys(customization).length > 0) variants.customization[name] = customization;
    if (secureBoot) variants.secureBoot[name] = true;
  }
  return variants;
}

function templateOf(pair: Pair) {
  const { node, options, documents } = pair;
  const { extensions, kernelArgs } = node;
  // No installer runs on a new VM, so its arguments must be in the image.
  const installed = pair.metal ? [] : strings(at(mainDocument(documents), 'machine', 'install', 'extraKernelArgs'));
  return {
    extensions,
    kernelArgs: withSameNames([...new Set([...kernelArgs, ...installed])], pair),
    customization: customizationOf(pair),
    secureBoot: node.secureBoot === true,
    // The tag and the digest belong to a release slot.
    repository: ownInstaller(pair)?.replace(/(:[^/]*)?(@.*)?$/, ''),
    // Nodes without a GPU may have these drivers, too.
    hasGpu: numbered(options, 'hostpci').length > 0 && extensions.some((one) => /nvidia|\/(i915|xe$|amdgpu)/.test(one)),
    isVirtio: options['system']?.['interface'] === 'virtio0',
  };
}
