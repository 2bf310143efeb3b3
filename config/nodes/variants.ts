import { stringify } from 'yaml';
import { driversToSetUp, hasGpuDrivers, hasNvidia } from './conditions';
import { isPrivateExtension } from './images';
import { sortedEntries } from '../reading/values';
import type { NodeConfig, Slot, StackConfig, Variant } from '../schema';

type Talos = Pick<StackConfig, 'talos'>;
type Node = Pick<NodeConfig, 'variant' | 'pci' | 'metal'>;

/** Every stack file has these. Their templates share the ranges `proxmox.templateIds.a` and `.b`, in this order. */
export const BUILT_IN_VARIANTS: readonly Variant[] = ['standard', 'gpu'];

export function variantExtensions({ talos: { extensions } }: Talos, variant: Variant): string[] {
  return (Object.hasOwn(extensions, variant) ? extensions[variant] : undefined) ?? [];
}

export function hasGuestAgent(config: Talos, variant: Variant): boolean {
  return variantExtensions(config, variant).includes('siderolabs/qemu-guest-agent');
}

/** Extensions are sorted, so that their order in the stack file does not change the schematic. */
export function schematicText(config: Talos, variant: Variant): string {
  const officialExtensions = variantExtensions(config, variant)
    .filter((name) => !isPrivateExtension(name))
    .sort();
  // Not sorted: of two kernel arguments for the same setting, the later one wins.
  const extraKernelArgs = config.talos.kernelArgs[variant] ?? [];
  return stringify({
    customization: {
      ...(extraKernelArgs.length > 0 && { extraKernelArgs }),
      systemExtensions: { officialExtensions },
      ...Object.fromEntries(sortedEntries(config.talos.customization?.[variant])),
    },
  });
}

/** Whether a card can be in the machine: by a mapping, by an option that prox-ops does not manage, or because it is no VM. */
export function hasGpuDevice({ pci, metal, unmanaged = [] }: Pick<NodeConfig, 'pci' | 'metal' | 'unmanaged'>): boolean {
  return pci.length > 0 || metal !== undefined || unmanaged.some((option) => /^hostpci\d+$/.test(option));
}

/**
 * Whether prox-ops sets the node up for its GPU, with a tag and kernel modules. The variant `standard` may have drivers for nodes
 * that do not use them, and the patches of a node set up its unmanaged card.
 */
export function hasGpu(config: Talos, { variant, pci, metal }: Node): boolean {
  if (BUILT_IN_VARIANTS.includes(variant)) return variant === 'gpu';
  return hasGpuDevice({ pci, metal }) && hasGpuDrivers(variantExtensions(config, variant));
}

export function hasNvidiaGpu(config: Talos, node: Node): boolean {
  return hasGpu(config, node) && hasNvidia(driversToSetUp(variantExtensions(config, node.variant)));
}

/**
 * Each range has two ids per host, in the order of `proxmox.hosts`. A named variant has its own range for both slots, so that
 * a new variant changes no other id: that would replace nodes.
 */
export function templateId(
  { templateIds, hosts }: StackConfig['proxmox'],
  slot: Slot,
  host: string,
  variant: Variant,
): number {
  const offset = hosts.findIndex(({ name }) => name === host) * 2;
  if (BUILT_IN_VARIANTS.includes(variant)) return templateIds[slot] + offset + BUILT_IN_VARIANTS.indexOf(variant);
  const first = templateIds[variant];
  if (first === undefined)
    throw new Error(`variant ${variant} has no template ids; validate() lets no such configuration pass`);
  return first + offset + (slot === 'a' ? 0 : 1);
}

/** Named variants that have a range of template ids. */
export function variantsWithIds({ templateIds }: StackConfig['proxmox']): Variant[] {
  return Object.keys(templateIds).filter((key) => key !== 'a' && key !== 'b');
}
