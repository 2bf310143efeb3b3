import { exactTexts } from '@prox-ops/operations/runtime/exactTexts';
import { stringify } from 'yaml';
import { patchesOf } from './bootConfiguration';
import { driversToSetUp, hasGpuDrivers, hasNvidia, presentName } from './conditions';
import { isPrivateExtension } from './images';
import { sortedEntries } from '../reading/values';
import type { NodeConfig, Slot, StackConfig, Variant } from '../schema';

type Talos = Pick<StackConfig, 'talos'>;
type Devices = Pick<NodeConfig, 'pci' | 'metal' | 'unmanaged'>;
type Node = Devices & Pick<NodeConfig, 'variant'>;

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
  const schematic = {
    customization: {
      ...(extraKernelArgs.length > 0 && { extraKernelArgs }),
      systemExtensions: { officialExtensions },
      ...Object.fromEntries(sortedEntries(config.talos.customization?.[variant])),
    },
  };
  return stringify(schematic, { customTags: exactTexts });
}

/** Who gives the machine its cards. Undefined if it can have none. */
function cardSource({ pci, metal, unmanaged = [] }: Devices): 'stack file' | 'unmanaged' | undefined {
  if (pci.length > 0 || metal !== undefined) return 'stack file';
  return unmanaged.some((option) => /^hostpci\d+$/.test(option)) ? 'unmanaged' : undefined;
}

/** Whether a GPU can be in the machine, so that the services of its drivers can start. */
export function mayHaveGpu(node: Devices): boolean {
  return cardSource(node) !== undefined;
}

/**
 * Whether prox-ops gives the node the tag and the kernel modules for its GPU. The variant `standard` may have drivers for nodes
 * that do not use them. The patches of a node set up an unmanaged card: our modules would change a running configuration.
 */
export function getsGpuSetup(config: Talos, node: Node): boolean {
  if (BUILT_IN_VARIANTS.includes(node.variant)) return node.variant === 'gpu';
  return cardSource(node) === 'stack file' && hasGpuDrivers(variantExtensions(config, node.variant));
}

export function getsNvidiaSetup(config: Talos, node: Node & Parameters<typeof patchesOf>[1]): boolean {
  if (!getsGpuSetup(config, node)) return false;
  const extensions = variantExtensions(config, node.variant);
  if (hasNvidia(driversToSetUp(extensions))) return true;
  // With a former name next to another driver. A node that has the toolkit runs only if its patches load the modules.
  const present = extensions.map(presentName);
  const hasToolkit = present.some((name) => name.startsWith('siderolabs/nvidia-container-toolkit'));
  return hasNvidia(present) && hasToolkit && !JSON.stringify(patchesOf(config, node)).includes('"name":"nvidia');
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
