import { gpuProblem, hasNvidia, templateSlots } from '../nodes/conditions';
import { unknownKeyAt } from './issues';
import { Problem } from '../problem';
import type { StackConfig } from '../schema';
import { variant as variantName } from '../shapes/scalars';
import { BUILT_IN_VARIANTS, extensionsOf, hasGpu, variantsWithIds } from '../nodes/variants';
import { nodesOf, rule, type Rule } from './rule';

const PATCHED = ['cluster', 'controlplane', 'worker'];
/** A variant's name is also a tag, and a key of `talos.patches` and `proxmox.templateIds`. */
const RESERVED = [...PATCHED, 'a', 'b', 'template', 'prox-ops'];

/** `talos.extensions` defines the variants. */
export const VARIANT_RULES: Rule[] = [
  rule(['talos'], ({ talos }) => {
    const variants = Object.keys(talos.extensions);
    const expected = `a name of lower-case letters, digits and hyphens, except ${RESERVED.join(', ')}`;
    return [
      ...variants
        .filter((name) => RESERVED.includes(name) || name in Object.prototype || !variantName.safeParse(name).success)
        .map((name) => new Problem(['talos', 'extensions', name], expected, name)),
      ...unknownKeys(['talos', 'kernelArgs'], talos.kernelArgs, variants),
      ...unknownKeys(['talos', 'patches'], talos.patches, [...PATCHED, ...variants]),
    ];
  }),

  rule(['talos', 'nodes'], (config) => {
    const variants = Object.keys(config.talos.extensions);
    return nodesOf(config).flatMap(([name, { variant, pci, metal }]) => {
      if (!variants.includes(variant))
        return [
          new Problem(['nodes', name, 'variant'], `a variant of talos.extensions (${variants.join(', ')})`, variant),
        ];
      // NVIDIA's services wait for their card, so the machine would never finish its boot.
      const needsCard = variant === 'gpu' || (variant !== 'standard' && hasNvidia(extensionsOf(config, variant)));
      if (!needsCard || pci.length > 0 || metal) return [];
      return [
        new Problem(
          ['nodes', name, 'pci'],
          `a PCI mapping, because the variant is ${variant}`,
          'none',
          `${name} has the variant ${variant}, which is for nodes with a GPU, but no device is passed through. ` +
            'Add a PCI mapping to pci, or choose another variant.',
        ),
      ];
    });
  }),

  rule(['talos', 'nodes'], (config) => {
    const withGpu = Object.values(config.nodes).filter((node) => hasGpu(config, node));
    return [...new Set(withGpu.map(({ variant }) => variant))].flatMap((variant) => {
      const problem = gpuProblem(extensionsOf(config, variant));
      if (!problem) return [];
      const expected = `${problem.expected}, because a node has the variant ${variant}`;
      return [
        new Problem(
          ['talos', 'extensions', variant],
          expected,
          problem.found,
          `Pods could not use the GPU of the ${variant} nodes, because this list lacks ${problem.expected}. ` +
            `${problem.found === 'none' ? 'Add the extension' : `Use it instead of ${problem.found}`}.`,
        ),
      ];
    });
  }),

  rule(['talos', 'proxmox', 'nodes'], ({ talos, proxmox, nodes }) => {
    const named = Object.keys(talos.extensions).filter((name) => !BUILT_IN_VARIANTS.includes(name));
    const used = named.filter((name) => Object.values(nodes).some(({ variant, metal }) => variant === name && !metal));
    return [
      ...unknownKeys(['proxmox', 'templateIds'], proxmox.templateIds, ['a', 'b', ...named]),
      ...used
        .filter((name) => !variantsWithIds(proxmox).includes(name))
        .map((name, index) => {
          const expected = `the first VM id for the templates of this variant, like ${freeRange(proxmox, index)}`;
          return new Problem(
            ['proxmox', 'templateIds', name],
            expected,
            'none',
            `The templates of the variant ${name} have no VM ids. ` +
              `Set the first one here, like ${freeRange(proxmox, index)}.`,
          );
        }),
    ];
  }),
];

function unknownKeys(at: string[], found: object, known: string[]): Problem[] {
  return Object.keys(found)
    .filter((key) => !known.includes(key))
    .map((key) => unknownKeyAt(at, key, known));
}

function freeRange(proxmox: StackConfig['proxmox'], index: number): number {
  const highest = Math.max(...templateSlots(proxmox).map(({ last }) => last));
  return (Math.floor(highest / 100) + 1 + index) * 100;
}
