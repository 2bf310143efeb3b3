import { Problem } from '../problem';
import { isMapping, mapping, valueAt, type Mapping } from './values';

interface Default {
  section: string;
  key: string;
  /** For the reference and for editors. */
  text: string;
  /** The key that it is a copy of. If that one is missing too, only that one is reported. */
  from?: string;
  /** Undefined if this file must have the key. */
  of: (section: Mapping, whole: Mapping) => unknown;
}

/** Defaults that depend on other keys. The shapes require these keys, so that the configuration always has them. */
export const DEFAULTS: Default[] = [
  {
    section: 'cluster',
    key: 'nameservers',
    text: 'the gateway',
    from: 'gateway',
    of: ({ gateway }) => gateway && [gateway],
  },
  { section: 'proxmox', key: 'dataStorage', text: '`storage`', from: 'storage', of: ({ storage }) => storage },
  {
    section: 'releases',
    key: 'active',
    text: 'the only slot with a release',
    of: ({ a, b }) => (b === undefined ? 'a' : a === undefined ? 'b' : undefined),
  },
  {
    section: 'roles',
    key: 'worker',
    text: 'that of control planes, but required if a worker has a VM',
    of: ({ controlplane }, { nodes }) =>
      Object.values(mapping(nodes)).some((node) => valueAt(node, ['role']) === 'worker' && !mapping(node).metal)
        ? undefined
        : onlyHardware(controlplane),
  },
];

/** Call it before `addDefaults`. It is no error, because existing nodes have the gateway as their name server. */
export function surprisingDefaults({ cluster }: Mapping): Problem[] {
  const { dhcp, nameservers = null } = mapping(cluster);
  if (dhcp !== true || nameservers !== null) return [];
  const text =
    'The nodes ignore the name servers of DHCP, because cluster.nameservers is missing and defaults to the gateway. ' +
    'Set it to [] to use those of DHCP, or list the servers.';
  return [new Problem(['cluster', 'dhcp'], 'cluster.nameservers', 'none', text)];
}

/** @returns whether a problem is that of a default, and only repeats one of the keys that were typed. */
export function addDefaults(whole: Mapping): (problem: Problem, all: Problem[]) => boolean {
  const added = DEFAULTS.filter(({ section, key, from, of }) => {
    const values = whole[section];
    if (!isMapping(values) || (values[key] ?? null) !== null) return false;
    values[key] = of(values, whole);
    return values[key] !== undefined || from !== undefined;
  });
  const isAdded = ({ at }: Problem): boolean => added.some(({ section, key }) => at[0] === section && at[1] === key);
  return (problem, all) => isAdded(problem) && all.some((other) => !isAdded(other) && other.at[0] === problem.at[0]);
}

/** A worker must not get the labels and taints of control planes. */
function onlyHardware(role: unknown): unknown {
  const keys = ['cores', 'sockets', 'memory', 'disk', 'dataDisk', 'vm'];
  return isMapping(role) ? Object.fromEntries(Object.entries(role).filter(([key]) => keys.includes(key))) : role;
}
