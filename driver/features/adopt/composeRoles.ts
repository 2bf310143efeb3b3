import { isDeepStrictEqual } from 'node:util';
import { listOf, mapping, type Mapping } from '../../../config/reading/values';
import { labelFitsWorker } from './forWorkers';
import { withoutEmptyValues, mostCommon } from './properties';
import { needsDevice } from './sharing';

type Node = [name: string, keys: Mapping];

/** A node can override these, so its role gets the most common value. Each has its default here. */
const VALUES = { bios: 'seabios', onBoot: true };
/** A node cannot revert these, so its role gets only what all its nodes have. */
const WHOLE = ['variant', 'pool'];
const BY_ENTRY = ['startup', 'cloudInit', 'labels', 'taints'];

/** A role gets what all its nodes have, except what needs a device, like the variant of nodes with one. */
export function withSharedKeys(roles: Record<string, Mapping>, nodes: Node[]): { roles: Mapping; nodes: Mapping } {
  const shared = Object.fromEntries(Object.keys(roles).map((role) => [role, sharedBy(role, nodes)]));
  return {
    roles: Object.fromEntries(Object.entries(roles).map(([role, own]) => [role, { ...own, ...shared[role] }])),
    nodes: Object.fromEntries(nodes.map(([name, node]) => [name, without(node, shared[String(node['role'])] ?? {})])),
  };
}

function sharedBy(role: string, all: Node[]): Mapping {
  const own = all.filter(([, node]) => node['role'] === role);
  const vms = own.filter(([, { metal }]) => !metal);
  if (vms.length === 0) return role === 'worker' ? forFirstWorker(all, own.length > 0) : {};
  const isEverywhere = (nodes: Node[], has: (node: Mapping) => boolean): boolean =>
    nodes.every(([, node]) => has(node));
  const [[, first]] = vms as [Node];
  const values = Object.entries(VALUES).map(([key, usual]) => {
    const value = mostCommon(vms.map(([, node]) => node[key] ?? usual));
    return [key, value === usual ? undefined : value];
  });
  const whole = WHOLE.filter((key) => isEverywhere(vms, (node) => node[key] === first[key]))
    .filter((key) => key !== 'variant' || (first['pci'] ?? first['unmanaged']) === undefined)
    .map((key) => [key, first[key]]);
  const entries = BY_ENTRY.map((key) => {
    // A node without a VM gets these from its role, too.
    const nodes = key === 'labels' || key === 'taints' ? own : vms;
    const isShared = ([entry, value]: [string, unknown]): boolean =>
      entry !== 'networks' && isEverywhere(nodes, (node) => isDeepStrictEqual(mapping(node[key])[entry], value));
    return [
      key,
      Object.fromEntries(Object.entries(mapping(first[key])).filter((one) => isShared(one) && !needsDevice(one))),
    ];
  });
  const tags = listOf(first['tags']).filter((tag) => isEverywhere(vms, (node) => listOf(node['tags']).includes(tag)));
  return withoutEmptyValues({ ...(Object.fromEntries([...whole, ...values, ...entries]) as Mapping), tags });
}

/** What the control planes share, as far as it says nothing about their role. @param hasMetal workers without a VM exist. */
function forFirstWorker(all: Node[], hasMetal: boolean): Mapping {
  const { variant, pool, bios, onBoot, cloudInit, labels } = sharedBy('controlplane', all);
  const fitting = Object.entries(mapping(labels)).filter(([key, value]) => !hasMetal && labelFitsWorker(key, value));
  return withoutEmptyValues({ variant, pool, bios, onBoot, cloudInit, labels: Object.fromEntries(fitting) });
}

function without(node: Mapping, shared: Mapping): Mapping {
  const rest = Object.entries(shared).map(([key, value]): [string, unknown] => {
    if (key in VALUES && node['metal'] === undefined) {
      const own = node[key] ?? mapping(VALUES)[key];
      return [key, own === value ? undefined : own];
    }
    // A node without a VM has another variant than its role.
    if (WHOLE.includes(key)) return [key, node[key] === value ? undefined : node[key]];
    if (key === 'tags') return [key, listOf(node[key]).filter((tag) => !listOf(value).includes(tag))];
    const entries = Object.entries(mapping(node[key])).filter(([entry]) => !(entry in mapping(value)));
    return [key, Object.fromEntries(entries)];
  });
  return withoutEmptyValues({ ...node, ...Object.fromEntries(rest) });
}
