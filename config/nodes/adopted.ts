import { createHash } from 'node:crypto';
import { bootConfiguration } from './bootConfiguration';
import { hasSecureBoot, noDiskFor, ownImageOf } from './images';
import { sortedEntries } from '../reading/values';
import type { AdoptedNode, AdoptedTemplate, NodeConfig, Slot, StackConfig, Variant } from '../schema';
import { dataDiskSlots, dataDisksOf, placeOf } from './placement';
import { extensionsOf } from './variants';
import { templateDiskSlot, vmArgumentsOf } from './vmArguments';

/** What adopted nodes and templates keep until they are replaced. Undefined for those that prox-ops created. */
export type FoundNode = Omit<AdoptedNode, 'image'>;
export type FoundTemplate = Omit<AdoptedTemplate, 'image'>;

/**
 * The release of a template and a digest of its schematic's content, because only the image factory knows the schematic's
 * id. A change of either, or of the bus of its disk, replaces an adopted template.
 */
export function templateImage(config: StackConfig, slot: Slot, variant: Variant): string {
  const hosts = config.proxmox.hosts.map(({ name }) => name);
  const otherBus = hosts.filter((host) => templateDiskSlot(config, { host, variant }) !== 'scsi0');
  return [bootImage(config, slot, variant), ...(otherBus.length > 0 ? [digestOf(otherBus)] : [])].join('-');
}

function bootImage(config: StackConfig, slot: Slot, variant: Variant): string {
  // Only where they are set, because stack files have the digests of earlier releases.
  const further = [
    ownImageOf(config, { slot, variant })?.installer ?? [],
    hasSecureBoot(config, variant) ? 'Secure Boot' : [],
    sortedEntries(config.talos.customization?.[variant]),
  ].flat();
  const content = [[...extensionsOf(config, variant)].sort(), config.talos.kernelArgs[variant] ?? [], ...further];
  return `${config.releases[slot]?.talos ?? 'none'}-${digestOf(content)}`;
}

function digestOf(content: unknown): string {
  return createHash('sha256').update(JSON.stringify(content)).digest('hex').slice(0, 12);
}

/** Digest of the node's optional devices and settings that need a new VM; undefined if it has none. */
export function optionalDevices(config: StackConfig, node: NodeConfig): string | undefined {
  const networks = Object.keys(node.networks)
    .sort()
    .map((name) => config.networks[name]);
  const parts = [
    node.usb,
    Object.entries(vmArgumentsOf(config, node)),
    dataDiskSlots(dataDisksOf(config, node)) ?? [],
    [config.cluster, ...networks, node.trunk].flatMap((link) => link?.mtu ?? []),
    [placeOf(config, node, 'storage')].filter((storage) => storage !== config.proxmox.storage),
  ];
  return parts.flat().length === 0 ? undefined : digestOf(parts);
}

/**
 * The same for a node, with its host, VM id, devices and boot configuration, which replace its VM too. Without a replacement, a new
 * boot configuration would make Talos reboot all machines at once.
 */
export function nodeImage(config: StackConfig, node: NodeConfig): string {
  const slot = node.release ?? config.releases.active;
  const parts = [bootImage(config, slot, node.variant), bootConfiguration(config, node), optionalDevices(config, node)];
  // A new Kubernetes is part of the machine configuration, and a node without a VM has no other way to get it.
  const place = node.metal ? `metal/${config.releases[slot]?.kubernetes}` : `${node.host}/${node.vmId}`;
  return `${parts.filter((part) => part !== undefined).join('-')}@${place}`;
}

/** A node that cannot get a new VM stays as it was found, also with another release. Only its description follows that. */
export function foundNode(config: StackConfig, name: string): FoundNode | undefined {
  const [entry, node] = [config.adopted.nodes[name], config.nodes[name]];
  if (!entry || !node) return undefined;
  const image = nodeImage(config, node);
  if (entry.image === image) return entry;
  const [was, is] = [entry.image, image].map((one) => one.replace(/^.*?-[0-9a-f]{12}/, ''));
  if (was !== is || !noDiskFor(config, name)) return undefined;
  return { ...entry, keep: entry.keep.filter((property) => property !== 'description') };
}

/** @param key `a-thor-gpu`: slot, host, variant. */
export function foundTemplate(
  config: StackConfig,
  key: string,
  slot: Slot,
  variant: Variant,
): FoundTemplate | undefined {
  const entry = config.adopted.templates[key];
  return entry && entry.image === templateImage(config, slot, variant) ? entry : undefined;
}
