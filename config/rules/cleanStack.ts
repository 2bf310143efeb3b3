import { isIP } from 'node:net';
import { stackShape } from '../schema';
import { cleanForm } from '../reading/cleanForm';
import { proxmoxOrigin, withoutPrefix } from '../reading/typed';
import { mapping, valueAt, type Mapping } from '../reading/values';

/** A copy of the stack's configuration, with each value in its clean form. */
export function cleanStack(raw: Mapping): Mapping {
  // The program asks Pulumi for each section by its exact name, so these names are not cleaned.
  const sections = Object.entries(structuredClone(raw)).map(([key, value]): [string, unknown] => [
    key,
    cleanForm(valueAt(stackShape.shape, [key]), fromJson(value)),
  ]);
  const stack = Object.fromEntries(sections.filter(([, value]) => value !== undefined));
  cleanAddresses(stack);
  cleanNames(stack);
  return stack;
}

/** Pulumi passes a section on as JSON, so the program cannot see whether the file has a mapping or its JSON. */
function fromJson(section: unknown): unknown {
  try {
    return typeof section === 'string' ? JSON.parse(section || 'null') : section;
  } catch {
    return section;
  }
}

/** An address may have the prefix length of its network, or leave it out. */
function cleanAddresses({ cluster, networks, nodes, proxmox }: Mapping): void {
  const prefixOf = (network: unknown): string => /\/\d+$/.exec(String(mapping(network).subnet))?.[0] ?? '';
  const bare = (address: string): string => withoutPrefix(address, prefixOf(cluster));
  const { ipv6 } = mapping(cluster);
  const bareIpv6 = (address: string): string => withoutPrefix(address, prefixOf(ipv6));
  change(cluster, 'vip', (vip) => (ipv6 !== undefined && vip.includes(':') ? bareIpv6(vip) : bare(vip)));
  change(cluster, 'gateway', bare);
  change(ipv6, 'gateway', bareIpv6);
  for (const node of Object.values(mapping(nodes)).map(mapping)) {
    change(node, 'address', bare);
    change(node, 'ipv6', bareIpv6);
    for (const [name, network] of Object.entries(mapping(networks)))
      change(node.networks, name, (address) => (isIP(address) === 0 ? address : address + prefixOf(network)));
  }
  const withoutScheme = /^[^/@]+(\/(api2\/json\/?)?([?#].*)?)?$/;
  change(proxmox, 'endpoint', (typed) =>
    withoutScheme.test(typed) && !/^https?:/i.test(typed) ? proxmoxOrigin(typed) : typed,
  );
}

/** Keys that name a host or a part of it, by the key of the host that has the exact names. */
const NAMED_BY = {
  name: ['host'],
  bridges: ['bridge', 'trunkBridge'],
  storages: ['storage', 'dataStorage', 'imageStorage'],
};

/** Such a name may be in another letter case. */
function cleanNames({ nodes, proxmox }: Mapping): void {
  const hosts = [mapping(proxmox).hosts].flat();
  for (const [list, keys] of Object.entries(NAMED_BY)) {
    const names = [...new Set(hosts.flatMap((host) => mapping(host)[list] ?? []).map(String))];
    const exact = (typed: string): string | undefined => {
      const same = names.filter((name) => name.toLowerCase() === typed.toLowerCase());
      return same.length === 1 ? same[0] : typed;
    };
    for (const owner of [proxmox, ...hosts, ...Object.values(mapping(nodes))])
      for (const key of keys) change(owner, key, exact);
  }
}

function change(owner: unknown, key: string, clean: (typed: string) => string | undefined): void {
  const values = mapping(owner);
  const typed = values[key];
  if (typeof typed === 'string') values[key] = clean(typed) ?? typed;
}
