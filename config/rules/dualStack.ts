import { networkContains, familyOf, parseNetwork } from '../values/ip';
import { ipv6Of } from '../nodes/nodeAddresses';
import { Problem } from '../problem';
import { hostAddress } from './networks';
import { claimedTwice, nodeClaims, nodeEntries, rule, nodeRule, type StackFileRule } from './rule';

/** IPv6 in addition to IPv4. */
export const DUAL_STACK_RULES: StackFileRule[] = [
  rule(['cluster', 'nodes'], function* ({ cluster: { ipv6, subnet }, nodes }) {
    if (!ipv6) return;
    const { family, bits } = parseNetwork(ipv6.subnet);
    // The other 64 bits of a derived address are the IPv4 address.
    const fits = bits === 64 || Object.values(nodes).every((node) => node.ipv6 !== undefined);
    if (familyOf(subnet) === 6)
      yield new Problem(
        ['cluster', 'ipv6'],
        'none, because cluster.subnet is IPv6 already',
        ipv6.subnet,
        'cluster.ipv6 adds IPv6 to an IPv4 cluster, but cluster.subnet is IPv6 already. Remove cluster.ipv6.',
      );
    else if (family !== 6 || !fits) yield new Problem(['cluster', 'ipv6', 'subnet'], 'a /64', ipv6.subnet);
  }),

  nodeRule(['cluster'], function* (name, { ipv6 }, config) {
    if (ipv6 === undefined) return;
    const at = ['nodes', name, 'ipv6'];
    const sentence = `${name} cannot have the address ${ipv6}, because the cluster has no IPv6. Set cluster.ipv6, or remove this address.`;
    if (config.cluster.ipv6) yield* hostAddress(at, ipv6, config.cluster.ipv6.subnet);
    else yield new Problem(at, 'none, because cluster.ipv6 is not set', ipv6, sentence);
  }),

  rule(['cluster', 'nodes'], (config) => {
    const { ipv6, vip } = config.cluster;
    const shared = [
      { at: ['cluster', 'ipv6', 'gateway'], value: ipv6?.gateway, owner: 'the gateway' },
      { at: ['cluster', 'vip'], value: vip, owner: "the cluster's VIP" },
    ];
    // Two derived addresses are equal only if their IPv4 addresses are, which has its own rule.
    const derived = new Map(
      nodeEntries(config).flatMap(([name, node]) =>
        node.ipv6 === undefined ? [[ipv6Of(config, node), name] as const] : [],
      ),
    );
    const claims = [
      ...shared,
      ...[...derived].map(([value, name]) => ({ at: ['nodes', name, 'ipv6'], value, owner: name })),
      ...nodeClaims(config, 'ipv6'),
    ];
    const ofIpv6 = claims.flatMap(({ value, ...claim }) =>
      typeof value === 'string' && familyOf(value) === 6 ? { ...claim, value } : [],
    );
    return claimedTwice('address', ofIpv6);
  }),

  rule(['cluster'], function* ({ cluster: { ipv6 } }) {
    if (ipv6?.gateway === undefined) return;
    const { subnet, gateway } = ipv6;
    if (![subnet, 'fe80::/10'].some((network) => networkContains(parseNetwork(network), gateway)))
      yield new Problem(['cluster', 'ipv6', 'gateway'], `an address in ${subnet} or fe80::/10`, gateway);
  }),
];
