import { isDeepStrictEqual } from 'node:util';
import { difference } from 'es-toolkit/array/difference';
import { mapValues } from 'es-toolkit/object/mapValues';
import { omitBy } from 'es-toolkit/object/omitBy';
import { pickBy } from 'es-toolkit/object/pickBy';
import { REGION, ZONE } from '@prox-ops/operations/clients/topology';
import { isMapping, listOf, mapping, type Mapping } from '../../../config/reading/values';
import { unusualValues } from './composeNodes';
import { labelFitsWorker } from './forWorkers';
import { withoutEmptyValues, mostCommon } from './properties';
import type { Pair } from './pairing';
import { isIn, staysWithDevice } from './sharing';
import { variablesOf } from '../../../config/machines/variables';
import { asText } from './liveCluster';
import { inSharedSpelling } from './nodeValues';

type Node = [name: string, keys: Mapping];

/** A node can override these, so its role gets the most common value. Each has its default here. */
const VALUES = { bios: 'seabios', onBoot: true };
/** A node cannot revert these, so its role gets only what all its nodes have. */
const OF_VMS = ['variant', 'pool', 'startup', 'cloudInit', 'tags'];
const OF_ANY_MACHINE = ['labels', 'taints'];

/** A role gets what all its nodes have, except what needs a device, like the variant of nodes with one. */
export function withSharedKeys(
  roles: Record<string, Mapping>,
  nodes: Node[],
  pairs: Pair[],
): { roles: Mapping; nodes: Mapping } {
  const sharable = nodes.map(([, node]) => withoutDeviceEntries(node, new Map(nodes), pairs));
  const shared = mapValues(roles, (_, role) => sharedBy(role, sharable));
  return {
    roles: mapValues(roles, (own, role) => ({ ...own, ...shared[role] })),
    nodes: Object.fromEntries(nodes.map(([name, node]) => [name, without(node, shared[String(node['role'])] ?? {})])),
  };
}

/** The keys of a node without the labels and taints that stay with it. */
function withoutDeviceEntries(node: Mapping, all: Map<string, Mapping>, pairs: Pair[]): Mapping {
  const rest = OF_ANY_MACHINE.map((kind): [string, Mapping] => {
    const stays = (value: unknown, key: string): boolean => {
      const owners = pairs.filter(({ node: { name } }) => mapping(all.get(name)?.[kind])[key] === value);
      return staysWithDevice(key, value, owners);
    };
    return [kind, omitBy(mapping(node[kind]), stays)];
  });
  return { ...node, ...Object.fromEntries(rest) };
}

function sharedBy(role: string, all: Mapping[]): Mapping {
  const own = all.filter((node) => node['role'] === role);
  const vms = own.filter(({ metal }) => !metal);
  if (vms.length === 0) return role === 'worker' ? forFirstWorker(all, own.length > 0) : {};
  const values = mapValues(VALUES, (usual, key) => mostCommon(vms.map((node) => node[key] ?? usual)));
  const shared = (keys: string[], nodes: Mapping[]): Mapping =>
    Object.fromEntries(keys.map((key) => [key, inAll(nodes.map((node) => node[key]))]));
  const ofVms = { ...shared(OF_VMS, vms), vm: sharedScratchDisk(vms) };
  const hasCard = vms.some(({ pci, unmanaged }) => pci ?? unmanaged);
  return withoutEmptyValues({
    ...ofVms,
    ...(hasCard && { variant: undefined }),
    ...unusualValues(values, VALUES),
    ...shared(OF_ANY_MACHINE, own),
  });
}

/** The items of lists or the entries of mappings that all have, or else their one value. A new node has no further network. */
function inAll([first, ...others]: unknown[]): unknown {
  if (Array.isArray(first)) return first.filter((item) => others.every((other) => listOf(other).includes(item)));
  if (!isMapping(first)) return others.every((other) => other === first) ? first : undefined;
  const isShared = (value: unknown, key: string): boolean =>
    others.every((other) => isDeepStrictEqual(mapping(other)[key], value));
  return pickBy(first, (value, key) => isShared(value, key) && key !== 'networks');
}

/** The slot and the arguments of the one scratch disk that the key `vm` has at this point. */
function scratchDiskIn(vm: unknown): [slot: string, disk: Mapping] | undefined {
  const [found] = Object.entries(mapping(mapping(vm)['disks']));
  return found && [found[0], mapping(found[1])];
}

/**
 * If all have a scratch disk, they also share the patch that needs it. A node can override its slot and its size, but cannot
 * revert its storage.
 */
function sharedScratchDisk(vms: Mapping[]): Mapping | undefined {
  const disks = vms.map(({ vm }) => scratchDiskIn(vm)).filter((disk) => disk !== undefined);
  if (disks.length < vms.length) return undefined;
  const [slot, size] = mostCommon(disks.map(([at, disk]) => [at, disk['size']] as const))!;
  const datastoreId = inAll(disks.map(([, disk]) => disk['datastoreId']));
  return { disks: { [slot]: withoutEmptyValues({ size, datastoreId }) } };
}

function withoutSharedDisk(vm: unknown, shared: unknown): Mapping | undefined {
  const [own, usual] = [scratchDiskIn(vm), scratchDiskIn(shared)];
  if (!own || !usual) return undefined;
  const [[slot, disk], [usualSlot, usualDisk]] = [own, usual];
  const disks =
    slot === usualSlot ? { [slot]: unusualValues(disk, usualDisk) } : { [usualSlot]: { size: 0 }, [slot]: disk };
  return withoutEmptyValues({ disks: withoutEmptyValues(disks) });
}

/** What the control planes share, as far as it says nothing about their role. @param hasMetal workers without a VM exist. */
function forFirstWorker(all: Mapping[], hasMetal: boolean): Mapping {
  const { variant, pool, bios, onBoot, cloudInit, vm, labels } = sharedBy('controlplane', all);
  const fitting = Object.entries(mapping(labels)).filter(([key, value]) => !hasMetal && labelFitsWorker(key, value));
  return withoutEmptyValues({ variant, pool, bios, onBoot, cloudInit, vm, labels: Object.fromEntries(fitting) });
}

function without(node: Mapping, shared: Mapping): Mapping {
  const rest = mapValues(shared, (value, key) => {
    const own = node[key] ?? (node['metal'] ? undefined : mapping(VALUES)[key]);
    if (key === 'vm') return withoutSharedDisk(own, value);
    if (Array.isArray(value)) return difference(listOf(own), listOf(value));
    return isMapping(value) ? unusualValues(mapping(own), value) : own === value ? undefined : own;
  });
  return withoutEmptyValues({ ...node, ...rest });
}

type Label = [key: string, value: unknown];

/** Writes the labels that follow from a node's name, host or address in a way that a new node can share. */
export function withDerivedLabels(nodes: Node[]): { region: string | undefined; nodes: Node[] } {
  const region = regionOf(nodes.flatMap(([, node]) => (node['metal'] ? [] : [node])));
  const own = nodes.map(([name, { labels, metal, host, address }]) => ({
    settings: Object.entries(mapping(labels)).filter(([key]) => !region || metal || (key !== REGION && key !== ZONE)),
    values: variablesOf({}, { name, host: asText(host) ?? '', address: String(address), nics: [] }),
  }));
  const labels = inSharedSpelling<Label>(own, {
    write: ([key, value], withVariables) => [key, withVariables(value)],
    describesNode: () => true,
  });
  // No key can give a label to only the VMs of a role. Without a key, it becomes a patch of their variant.
  const ofWorkers = (isMetal: boolean): Label[][] =>
    labels.filter((_, index) => nodes[index]?.[1]['role'] === 'worker' && isMetal === 'metal' in nodes[index][1]);
  const allHave = (label: Label, isMetal: boolean): boolean => ofWorkers(isMetal).every((own) => isIn(own, label));
  const isPatched = (label: Label, { variant }: Mapping): boolean =>
    variant === 'vm-worker' && allHave(label, false) && !allHave(label, true);
  const labelled = ([name, node]: Node, index: number): Node => [
    name,
    withoutEmptyValues({
      ...node,
      labels: Object.fromEntries(labels[index]?.filter((label) => !isPatched(label, node)) ?? []),
    }),
  ];
  return { region, nodes: nodes.map(labelled) };
}

/** The value of `proxmox.region`, if all VMs have the labels that this key gives them. */
function regionOf(vms: Mapping[]): string | undefined {
  const region = asText(mapping(vms[0]?.['labels'])[REGION]);
  const fits = ({ labels, host }: Mapping): boolean =>
    mapping(labels)[REGION] === region && mapping(labels)[ZONE] === host;
  return vms.every(fits) ? region : undefined;
}
