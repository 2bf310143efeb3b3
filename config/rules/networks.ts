import { counted } from '@prox-ops/operations/runtime/words';
import { duplicates, hostAddressProblem, reservedAddresses } from '../nodes/conditions';
import { networkContains, familyOf, networkOf, networksOverlap, parseNetwork } from '../values/ip';
import { Problem } from '../problem';
import type { StackConfig } from '../schema';
import { claimedTwice, nodeClaims, nodeEntries, rule, ruleOnAllNodes, nodeRule, type StackFileRule } from './rule';
import { placeOf, usesTrunkBridge } from '../nodes/placement';

/** Addresses, subnets and VLANs. */
export const NETWORK_RULES: StackFileRule[] = [
  rule(['cluster'], function* ({ cluster: { subnet, gateway, vip, ipv6 } }) {
    // A router announces itself with its link-local address.
    const isLinkLocal = familyOf(subnet) === 6 && networkContains(parseNetwork('fe80::/10'), gateway);
    if (!isLinkLocal) yield* hostAddress(['cluster', 'gateway'], gateway, subnet);
    if (vip !== undefined)
      yield* hostAddress(['cluster', 'vip'], vip, ipv6 && familyOf(vip) !== familyOf(subnet) ? ipv6.subnet : subnet);
  }),

  nodeRule(['cluster'], function* (name, { address }, config) {
    yield* hostAddress(['nodes', name, 'address'], address, config.cluster.subnet);
  }),

  rule(['cluster', 'proxmox', 'nodes'], (config) =>
    claimedTwice('address', [...reservedAddresses(config), ...nodeClaims(config, 'address')]),
  ),

  nodeRule(['cluster'], function* (name, { address, mac, metal }, config) {
    if (config.cluster.dhcp && mac === undefined && !metal)
      yield new Problem(
        ['nodes', name, 'mac'],
        `the MAC address for which your DHCP server reserves ${address}, because cluster.dhcp is true`,
        'none',
        `${name} needs a mac to get the address ${address}, because cluster.dhcp is true. ` +
          'Set the MAC address for which your DHCP server reserves that address.',
      );
  }),

  rule(['nodes'], (config) => {
    const claims = nodeEntries(config).flatMap(([name, node]) =>
      Object.entries(node.networks).map(([network, cidr]) => ({
        at: ['nodes', name, 'networks', network],
        value: cidr.split('/')[0] ?? '',
        owner: name,
      })),
    );
    return claimedTwice('address', claims);
  }),

  rule(['networks', 'nodes'], function* (config) {
    const known = Object.keys(config.networks).join(', ');
    const declared = known === '' ? 'a network of prox-ops:networks, which has none' : `one of ${known}`;
    for (const [name, node] of nodeEntries(config))
      for (const [network, cidr] of Object.entries(node.networks)) {
        const at = ['nodes', name, 'networks', network];
        const [address = '', bits] = cidr.split('/');
        const subnet = config.networks[network]?.subnet;
        const wanted = subnet?.split('/')[1];
        if (subnet === undefined) yield new Problem(at, declared, network);
        else if (bits !== wanted) yield new Problem(at, `the prefix length of ${network}, /${wanted}`, `/${bits}`);
        else yield* hostAddress(at, address, subnet);
      }
  }),

  rule(['proxmox', 'networks', 'nodes'], function* (config) {
    const tagged = nodeEntries(config).find(
      ([, node]) => usesTrunkBridge(config, node) && placeOf(config, node, 'trunkBridge') === undefined,
    );
    if (tagged)
      yield new Problem(
        ['proxmox', 'trunkBridge'],
        `a bridge for further NICs, because ${tagged[0]} has one`,
        'none',
        `${tagged[0]} has a further NIC, but there is no bridge for it. Set proxmox.trunkBridge.`,
      );
  }),

  rule(['cluster', 'proxmox', 'networks'], function* ({ cluster, proxmox, networks }) {
    const own = { at: ['cluster', 'vlan'], value: cluster.vlan ?? 0, owner: "the cluster's own network" };
    const claims = Object.entries(networks).flatMap(([name, { vlan, bridge = proxmox.trunkBridge }]) =>
      vlan === undefined ? [] : [{ at: ['networks', name, 'vlan'], value: vlan, owner: name, bridge }],
    );
    const all = [{ ...own, bridge: proxmox.bridge }, ...claims];
    for (const onBridge of duplicates(all, ({ bridge }) => bridge).values()) yield* claimedTwice('VLAN', onBridge);
  }),

  // `10.0.0.5/24` is the address of a host, not of a network.
  rule(['cluster', 'networks'], function* (config) {
    for (const { at, cidr } of subnets(config))
      if (networkOf(cidr) !== cidr) yield new Problem(at, `the network's own address, ${networkOf(cidr)}`, cidr);
  }),

  rule(['cluster', 'networks'], function* (config) {
    const all = subnets(config);
    for (const [index, { at, cidr }] of all.entries())
      for (const earlier of all.slice(0, index))
        if (networksOverlap(parseNetwork(earlier.cidr), parseNetwork(cidr)))
          yield new Problem(
            at,
            `a network that does not overlap ${earlier.name} (${earlier.cidr})`,
            cidr,
            `${cidr} overlaps ${earlier.name} (${earlier.cidr}), so traffic would go to the wrong network. ` +
              'Change one of them.',
          );
  }),

  rule(['cluster'], function* ({ cluster: { dhcp, subnet } }) {
    if (dhcp && familyOf(subnet) === 6)
      yield new Problem(
        ['cluster', 'dhcp'],
        'false, because DHCP is only possible with IPv4',
        'true',
        'cluster.dhcp works only with IPv4, but cluster.subnet is IPv6. Remove cluster.dhcp.',
      );
  }),

  // The kubelet, the API server and the pods of a node must have addresses of the same family.
  rule(['cluster'], function* ({ cluster }) {
    for (const { at, cidr } of [...networksOf(cluster, 'pod'), ...networksOf(cluster, 'service')]) {
      const wanted = at[1] === 'ipv6' ? 6 : familyOf(cluster.subnet);
      if (familyOf(cidr) !== wanted) yield new Problem(at, `an IPv${wanted} network`, cidr);
    }
  }),

  ruleOnAllNodes(['cluster', 'nodes'], function* ({ cluster, nodes }) {
    const count = Object.keys(nodes).length;
    for (const { at, cidr } of networksOf(cluster, 'pod')) {
      const { family, bits } = parseNetwork(cidr);
      const ofNode = family === 4 ? 24 : 64;
      // The controller manager refuses a network that has more than 65536 of these.
      if (bits >= ofNode - 16 && bits <= ofNode && 2 ** (ofNode - bits) >= count) continue;
      const expected = `a /${ofNode - 16} or smaller with room for ${counted(count, 'node')}, each with a /${ofNode}`;
      yield new Problem(at, expected, cidr);
    }
  }),

  rule(['cluster'], function* ({ cluster }) {
    for (const { at, cidr } of networksOf(cluster, 'service')) {
      const { family, bits } = parseNetwork(cidr);
      const largest = family === 4 ? 12 : 108;
      if (bits < largest) yield new Problem(at, `at most a /${largest}, the largest that Kubernetes accepts`, cidr);
    }
  }),

  nodeRule([], function* (name, { cloudInit, networks }) {
    for (const network of cloudInit?.networks?.filter((one) => !(one in networks)) ?? [])
      yield new Problem(['nodes', name, 'cloudInit', 'networks'], `a key of nodes.${name}.networks`, network);
  }),

  nodeRule([], function* (name, { nicOrder = [], networks, trunk }) {
    const nics = [...Object.keys(networks), ...(trunk ? ['trunk'] : [])];
    const expected = `a further NIC of the node (${nics.join(', ') || 'it has none'}), each only once`;
    for (const [index, nic] of nicOrder.entries())
      if (!nics.includes(nic) || nicOrder.indexOf(nic) < index)
        yield new Problem(['nodes', name, 'nicOrder'], expected, nic);
  }),
];

interface Subnet {
  at: PropertyKey[];
  name: string;
  cidr: string;
}

function subnetAt(at: string[], cidr: string, name = at.join('.')): Subnet {
  return { at, name, cidr };
}

function subnets({ cluster, networks }: Pick<StackConfig, 'cluster' | 'networks'>): Subnet[] {
  return [
    subnetAt(['cluster', 'subnet'], cluster.subnet),
    ...(cluster.ipv6 ? [subnetAt(['cluster', 'ipv6', 'subnet'], cluster.ipv6.subnet)] : []),
    ...Object.entries(networks).map(([name, one]) =>
      subnetAt(['networks', name, 'subnet'], one.subnet, `networks.${name}`),
    ),
    ...networksOf(cluster, 'pod'),
    ...networksOf(cluster, 'service'),
  ];
}

/** The network of pods or services, and its IPv6 counterpart in a dual-stack cluster. */
function networksOf(cluster: StackConfig['cluster'], kind: 'pod' | 'service'): Subnet[] {
  const [key, ofIpv6] = [`${kind}Subnets`, `${kind}Subnet`] as const;
  return [
    ...cluster[key].map((cidr, index) => ({ at: ['cluster', key, index], name: `cluster.${key}`, cidr })),
    ...(cluster.ipv6 ? [subnetAt(['cluster', 'ipv6', ofIpv6], cluster.ipv6[ofIpv6])] : []),
  ];
}

export function hostAddress(at: PropertyKey[], address: string, subnet: string): Problem[] {
  const problem = hostAddressProblem(address, subnet);
  return problem ? [new Problem(at, problem.expected, problem.found)] : [];
}
