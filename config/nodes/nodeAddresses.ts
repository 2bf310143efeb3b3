import { isIP, isIPv6 } from 'node:net';
import { patchesOf } from './bootConfiguration';
import { familyOf, shortForm, withIpv4 } from '../values/ip';
import { mapping, valueAt, type Mapping } from '../reading/values';
import type { NodeConfig, StackConfig } from '../schema';

/** The IPv6 address of a node's first NIC in a dual-stack cluster. Undefined in other clusters. */
export function ipv6Of(
  { cluster: { ipv6 } }: Pick<StackConfig, 'cluster'>,
  node: Pick<NodeConfig, 'address' | 'ipv6'>,
): string | undefined {
  if (!ipv6 || familyOf(node.address) === 6) return undefined;
  return node.ipv6 ?? withIpv4(ipv6.subnet, node.address).split('/')[0];
}

/** The addresses of a node's first NIC, without their prefix. */
export function firstNicAddresses(
  config: Pick<StackConfig, 'cluster'>,
  node: Pick<NodeConfig, 'address' | 'ipv6'>,
): string[] {
  return [node.address, ipv6Of(config, node)].filter((address) => address !== undefined);
}

/**
 * The further addresses of a control plane whose patches choose what etcd advertises, such as a loopback address. Without
 * such a patch there are none, because etcd then advertises the node's `address`.
 */
export function etcdAddressesOf(config: StackConfig, node: NodeConfig): string[] {
  const patches = node.role === 'controlplane' ? patchesOf(config, node) : [];
  if (patches.every((patch) => valueAt(patch, ['cluster', 'etcd', 'advertisedSubnets']) === undefined)) return [];
  const all = [ipv6Of(config, node), ...Object.values(node.networks), ...patches.flatMap(linkAddresses)]
    .map((cidr) => String(cidr).split('/')[0] ?? '')
    .filter((address) => isIP(address) !== 0 && !address.includes('%'))
    .map((address) => (isIPv6(address) ? shortForm(address) : address));
  return [...new Set(all)].filter((address) => address !== node.address).sort();
}

/** Of the interfaces in a patch and their VLANs, or of a network document. */
function linkAddresses(patch: Mapping): unknown[] {
  const entries = (value: unknown): Mapping[] => [value ?? []].flat().map(mapping);
  if ('kind' in patch) return entries(patch.addresses).map(({ address }) => address);
  const links = entries(valueAt(patch, ['machine', 'network', 'interfaces']));
  return [...links, ...links.flatMap(({ vlans }) => entries(vlans))].flatMap(({ addresses, cidr }) =>
    [addresses, cidr].flat(),
  );
}
