import { contains, familyOf, parseNetwork } from '../values/ip';
import { ipv6Of } from '../nodes/nodeAddresses';
import { Problem } from '../problem';
import { hostAddress } from './networks';
import { claimedTwice, nodesOf, rule, type Rule } from './rule';

/** IPv6 in addition to IPv4. */
export const DUAL_STACK_RULES: Rule[] = [
  rule(['cluster', 'nodes'], ({ cluster: { ipv6, subnet }, nodes }) => {
    if (!ipv6) return [];
    if (parseNetwork(subnet).family === 6)
      return [
        new Problem(
          ['cluster', 'ipv6'],
          'none, because cluster.subnet is IPv6 already',
          ipv6.subnet,
          'cluster.ipv6 adds IPv6 to an IPv4 cluster, but cluster.subnet is IPv6 already. Remove cluster.ipv6.',
        ),
      ];
    const { family, bits } = parseNetwork(ipv6.subnet);
    // The other 64 bits of a derived address are the IPv4 address.
    const fits = bits === 64 || Object.values(nodes).every((node) => node.ipv6 !== undefined);
    return family === 6 && fits ? [] : [new Problem(['cluster', 'ipv6', 'subnet'], 'a /64', ipv6.subnet)];
  }),

  rule(['cluster', 'nodes'], (config) =>
    nodesOf(config).flatMap(([name, { ipv6 }]) => {
      if (ipv6 === undefined) return [];
      const at = ['nodes', name, 'ipv6'];
      if (config.cluster.ipv6) return hostAddress(at, ipv6, config.cluster.ipv6.subnet);
      return [
        new Problem(
          at,
          'none, because cluster.ipv6 is not set',
          ipv6,
          `${name} cannot have the address ${ipv6}, because the cluster has no IPv6. ` +
            'Set cluster.ipv6, or remove this address.',
        ),
      ];
    }),
  ),

  rule(['cluster', 'nodes'], (config) => {
    const { ipv6, vip } = config.cluster;
    const shared = [
      { at: ['cluster', 'ipv6', 'gateway'], value: ipv6?.gateway, owner: 'the gateway' },
      { at: ['cluster', 'vip'], value: vip, owner: "the cluster's VIP" },
    ];
    // Two derived addresses are equal only if their IPv4 addresses are, which has its own rule.
    const derived = new Map(
      nodesOf(config).flatMap(([name, node]) =>
        node.ipv6 === undefined ? [[ipv6Of(config, node), name] as const] : [],
      ),
    );
    const claims = [
      ...shared,
      ...[...derived].map(([value, name]) => ({ at: ['nodes', name, 'ipv6'], value, owner: name })),
      ...nodesOf(config).map(([name, node]) => ({ at: ['nodes', name, 'ipv6'], value: node.ipv6, owner: name })),
    ];
    return claimedTwice(
      'address',
      claims.flatMap(({ value, ...claim }) =>
        value !== undefined && familyOf(value) === 6 ? { ...claim, value } : [],
      ),
    );
  }),

  rule(['cluster'], ({ cluster: { ipv6 } }) => {
    const { subnet, gateway } = ipv6 ?? {};
    if (subnet === undefined || gateway === undefined) return [];
    const reached = [subnet, 'fe80::/10'].some((network) => contains(parseNetwork(network), gateway));
    return reached
      ? []
      : [new Problem(['cluster', 'ipv6', 'gateway'], `an address in ${subnet} or fe80::/10`, gateway)];
  }),
];
