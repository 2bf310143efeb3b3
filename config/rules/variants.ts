import { gpuProblem, hasNvidia, templateSlots } from '../nodes/conditions';
import { unknownKeys } from './issues';
import { Problem } from '../problem';
import type { StackConfig } from '../schema';
import { variant as variantName } from '../shapes/scalars';
import { BUILT_IN_VARIANTS, variantExtensions, getsGpuSetup, mayHaveGpu, variantsWithIds } from '../nodes/variants';
import { rule, nodeRule, type StackFileRule } from './rule';

const PATCHED = ['cluster', 'controlplane', 'worker'];
/** A variant's name is also a tag, and a key of `talos.patches` and `proxmox.templateIds`. */
const RESERVED = [...PATCHED, 'a', 'b', 'template', 'prox-ops'];

/** `talos.extensions` defines the variants. */
export const VARIANT_RULES: StackFileRule[] = [
  rule(['talos'], function* ({ talos }) {
    const variants = Object.keys(talos.extensions);
    const expected = `a name of lower-case letters, digits and hyphens, except ${RESERVED.join(', ')}`;
    for (const name of variants)
      if (RESERVED.includes(name) || name in Object.prototype || !variantName.safeParse(name).success)
        yield new Problem(['talos', 'extensions', name], expected, name);
    yield* unknownKeys(['talos', 'kernelArgs'], talos.kernelArgs, variants);
    yield* unknownKeys(['talos', 'patches'], talos.patches, [...PATCHED, ...variants]);
  }),

  nodeRule(['talos'], function* (name, node, config) {
    const variants = Object.keys(config.talos.extensions);
    const { variant } = node;
    // NVIDIA's services wait for their card, so the machine would never finish its boot.
    const needsCard = variant === 'gpu' || (variant !== 'standard' && hasNvidia(variantExtensions(config, variant)));
    if (!variants.includes(variant))
      yield new Problem(['nodes', name, 'variant'], `a variant of talos.extensions (${variants.join(', ')})`, variant);
    else if (needsCard && !mayHaveGpu(node))
      yield new Problem(
        ['nodes', name, 'pci'],
        `a PCI mapping, because the variant is ${variant}`,
        'none',
        `${name} has the variant ${variant}, which is for nodes with a GPU, but no device is passed through. ` +
          'Add a PCI mapping to pci, or choose another variant.',
      );
  }),

  rule(['talos', 'nodes'], function* (config) {
    const withGpu = Object.values(config.nodes).filter((node) => getsGpuSetup(config, node));
    for (const variant of new Set(withGpu.map((node) => node.variant))) {
      const problem = gpuProblem(variantExtensions(config, variant));
      if (problem)
        yield new Problem(
          ['talos', 'extensions', variant],
          `${problem.expected}, because a node has the variant ${variant}`,
          problem.found,
          `Pods could not use the GPU of the ${variant} nodes, because this list lacks ${problem.expected}. ` +
            `${problem.found === 'none' ? 'Add the extension' : `Use it instead of ${problem.found}`}.`,
        );
    }
  }),

  rule(['talos', 'proxmox', 'nodes'], function* ({ talos, proxmox, nodes }) {
    const named = Object.keys(talos.extensions).filter((name) => !BUILT_IN_VARIANTS.includes(name));
    const used = named.filter((name) => Object.values(nodes).some(({ variant, metal }) => variant === name && !metal));
    yield* unknownKeys(['proxmox', 'templateIds'], proxmox.templateIds, ['a', 'b', ...named]);
    for (const [index, name] of used.filter((one) => !variantsWithIds(proxmox).includes(one)).entries())
      yield new Problem(
        ['proxmox', 'templateIds', name],
        `the first VM id for the templates of this variant, like ${freeRange(proxmox, index)}`,
        'none',
        `The templates of the variant ${name} have no VM ids. Set the first one here, like ${freeRange(proxmox, index)}.`,
      );
  }),
];

function freeRange(proxmox: StackConfig['proxmox'], index: number): number {
  const highest = Math.max(...templateSlots(proxmox).map(({ last }) => last));
  return (Math.floor(highest / 100) + 1 + index) * 100;
}
