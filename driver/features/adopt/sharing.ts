import { isDeepStrictEqual } from 'node:util';
import { optionFamily } from '@prox-ops/operations/vmOptions/optionTable';
import type { LiveNode } from './liveCluster';
import type { Pair } from './pairing';

/** Who has a setting: all nodes, those of a role or of a variant, or one node. */
export type Owner = 'cluster' | LiveNode['role'] | `variant ${string}` | `node ${string}`;

export interface SharingRules<T> {
  /** It stays with its node, also if that is the only one of its role. */
  isOwn: (setting: T, node: LiveNode) => boolean;
  /** A worker can have it, although none of the cluster has it yet. */
  fitsWorker: (setting: T) => boolean;
  /** Absent: a variant cannot have settings. */
  variantOf?: (node: LiveNode) => string;
}

/** NVIDIA's extensions, modules and other settings are of no use without the card, which a new node lacks. */
export function needsDevice(setting: unknown): boolean {
  return /nvidia/i.test(JSON.stringify(setting));
}

/** Whether the node has what a new VM lacks: a card, a USB device, a physical disk or a folder of its host. */
function hasDevice({ node, metal, options }: Pair): boolean {
  if (metal) return needsDevice(node.extensions);
  return Object.entries(options).some(([option, parts]) => {
    const family = optionFamily(option);
    if (family === 'diskN') return parts['storage'] === undefined;
    return ['hostpciN', 'usbN', 'virtiofsN'].includes(family) && parts['host'] !== 'spice';
  });
}

/**
 * Whether a label or a taint stays with its nodes. No word shows that it is meant for a device, so it may be if all its nodes have
 * one. A label that says where the node is fits any node.
 */
export function staysWithDevice(key: string, value: unknown, owners: Pair[]): boolean {
  return !key.startsWith('topology.') && value !== '${node.host}' && owners.every(hasDevice);
}

/** A group gets what all its nodes have, also if it has one node. Only a variant gets what needs a device. */
export function byOwner<T>(settings: Map<LiveNode, T[]>, rules: SharingRules<T>): Map<Owner, T[]> {
  const owners = new Map<Owner, T[]>();
  for (const [node, own] of settings)
    for (const setting of own) {
      const owner = ownerOf(node, setting, settings, rules);
      if (!isIn(owners.get(owner), setting)) owners.set(owner, [...(owners.get(owner) ?? []), setting]);
    }
  return owners;
}

export function isIn<T>(list: T[] | undefined, setting: T): boolean {
  return list?.some((one) => isDeepStrictEqual(one, setting)) === true;
}

/** No node is in two groups that have the same setting, because Talos appends the lists of several patches. */
function ownerOf<T>(node: LiveNode, setting: T, settings: Map<LiveNode, T[]>, rules: SharingRules<T>): Owner {
  const { isOwn, fitsWorker, variantOf } = rules;
  const all = [...settings.keys()];
  const sharing = all.filter((other) => isIn(settings.get(other), setting) && !isOwn(setting, other));
  const mayReachWorker = (group: LiveNode[]): boolean =>
    fitsWorker(setting) || group.some(({ role }) => role === 'worker');
  const completeGroups = (keyOf: (one: LiveNode) => string): LiveNode[][] =>
    [...Map.groupBy(all, keyOf).values()].filter((group) => group.every((one) => sharing.includes(one)));
  const isForCard = needsDevice(setting) && sharing.every(({ extensions }) => needsDevice(extensions));
  if (sharing.length === all.length && mayReachWorker(all) && !isForCard) return 'cluster';
  const roles = isForCard ? [] : completeGroups(({ role }) => role);
  const inVariants = (variantOf ? completeGroups(variantOf) : [])
    .filter((group) => mayReachWorker(group) && group.some((one) => !roles.flat().includes(one)))
    .flat();
  if (variantOf && inVariants.includes(node)) return `variant ${variantOf(node)}`;
  const inRoles = roles.filter((group) => !group.some((one) => inVariants.includes(one))).flat();
  return inRoles.includes(node) ? node.role : `node ${node.name}`;
}

/** The path of a node in the stack file; undefined for a group. */
export function nodePathInStackFile(owner: Owner): string[] | undefined {
  return owner.startsWith('node ') ? ['nodes', owner.slice('node '.length)] : undefined;
}

export function patchesPath(owner: Owner): string[] {
  return nodePathInStackFile(owner)?.concat('patches') ?? ['talos', 'patches', owner.replace(/^variant /, '')];
}
