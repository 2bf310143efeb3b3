import { counted } from '@prox-ops/operations/runtime/words';
import { duplicates, hostAddressProblem, reservedAddresses } from '../nodes/conditions';
import { contains, familyOf, networkOf, overlap, parseNetwork } from '../values/ip';
import { Problem } from '../problem';
import type { StackConfig } from '../schema';
import { claimedTwice, nodesOf, rule, type Rule } from './rule';
import { placeOf, usesTrunkBridge } from '../nodes/placement';

/** Addresses, subnets and VLANs. */
export const NETWORK_RULES: Rule[] = [
  rule(['cluster'], ({ cluster: { subnet, gateway, vip, ipv6 } }) => [
    // A router announces itself with its link-local address.
    ...(contains(parseNetwork('fe80::/10'), gateway) && parseNetwork(subnet).family === 6
      ? []
      : hostAddress(['cluster', 'gateway'], gateway, subnet)),
    ...(vip === undefined
      ? []
      : hostAddress(['cluster', 'vip'], vip, ipv6 && familyOf(vip) !== familyOf(subnet) ? ipv6.subnet : subnet)),
  ]),

  rule(['cluster', 'nodes'], (config) =>
    nodesOf(config).flatMap(([name, { address }]) =>
      hostAddress(['nodes', name, 'address'], address, config.cluster.subnet),
    ),
  ),

  rule(['cluster', 'proxmox', 'nodes'], (config) => {
    const claims = nodesOf(config).map(([name, { address }]) => ({
      at: ['nodes', name, 'address'],
      value: address,
      owner: name,
    }));
    return claimedTwice('address', [...reservedAddresses(config), ...claims]);
  }),

  rule(['cluster', 'nodes'], (config) =>
    nodesOf(config)
      .filter(([, { mac, metal }]) => config.cluster.dhcp && mac === undefined && !metal)
      .map(([name, { address }]) => {
        const expected = `the MAC address for which your DHCP server reserves ${address}, because cluster.dhcp is true`;
        return new Problem(
          ['nodes', name, 'mac'],
          expected,
          'none',
          `${name} needs a mac to get the address ${address}, because cluster.dhcp is true. ` +
            'Set the MAC address for which your DHCP server reserves that address.',
        );
      }),
  ),

  rule(['nodes'], (config) => {
    const claims = nodesOf(config).flatMap(([name, node]) =>
      Object.entries(node.networks).map(([network, cidr]) => ({
        at: ['nodes', name, 'networks', network],
        value: cidr.split('/')[0] ?? '',
        owner: name,
      })),
    );
    return claimedTwice('address', claims);
  }),

  rule(['networks', 'nodes'], (config) =>
    nodesOf(config).flatMap(([name, node]) =>
      Object.entries(node.networks).flatMap(([network, cidr]) =>
        networkAddress(['nodes', name, 'networks', network], cidr, network, config.networks),
      ),
    ),
  ),

  rule(['proxmox', 'networks', 'nodes'], (config) => {
    const tagged = nodesOf(config).find(
      ([, node]) => usesTrunkBridge(config, node) && placeOf(config, node, 'trunkBridge') === undefined,
    );
    if (!tagged) return [];
    const expected = `a bridge for further NICs, because ${tagged[0]} has one`;
    return [
      new Problem(
        ['proxmox', 'trunkBridge'],
        expected,
        'none',
        `${tagged[0]} has a further NIC, but there is no bridge for it. Set proxmox.trunkBridge.`,
      ),
    ];
  }),

  rule(['cluster', 'proxmox', 'networks'], ({ cluster, proxmox, networks }) => {
    const own = { at: ['cluster', 'vlan'], value: cluster.vlan ?? 0, owner: "the cluster's own network" };
    const claims = Object.entries(networks).flatMap(([name, { vlan, bridge = proxmox.trunkBridge }]) =>
      vlan === undefined ? [] : [{ at: ['networks', name, 'vlan'], value: vlan, owner: name, bridge }],
    );
    const all = [{ ...own, bridge: proxmox.bridge }, ...claims];
    return [...duplicates(all, ({ bridge }) => bridge).values()].flatMap((onBridge) => claimedTwice('VLAN', onBridge));
  }),

  rule(['cluster', 'networks'], (config) => subnets(config).flatMap(({ at, cidr }) => networkBase(at, cidr))),

  rule(['cluster', 'networks'], (config) => {
    const all = subnets(config);
    return all.flatMap(({ at, cidr }, index) =>
      all
        .slice(0, index)
        .filter((earlier) => overlap(parseNetwork(earlier.cidr), parseNetwork(cidr)))
        .map(
          (earlier) =>
            new Problem(
              at,
              `a network that does not overlap ${earlier.name} (${earlier.cidr})`,
              cidr,
              `${cidr} overlaps ${earlier.name} (${earlier.cidr}), so traffic would go to the wrong network. ` +
                'Change one of them.',
            ),
        ),
    );
  }),

  rule(['cluster'], ({ cluster: { dhcp, subnet } }) =>
    dhcp && parseNetwork(subnet).family === 6
      ? [
          new Problem(
            ['cluster', 'dhcp'],
            'false, because DHCP is only possible with IPv4',
            'true',
            'cluster.dhcp works only with IPv4, but cluster.subnet is IPv6. Remove cluster.dhcp.',
          ),
        ]
      : [],
  ),

  // The kubelet, the API server and the pods of a node must have addresses of the same family.
  rule(['cluster'], ({ cluster }) => {
    const { family } = parseNetwork(cluster.subnet);
    return [
      ...kubernetesNetworks(cluster, 'podSubnets', 'podSubnet'),
      ...kubernetesNetworks(cluster, 'serviceSubnets', 'serviceSubnet'),
    ].flatMap(({ at, cidr }) => {
      const wanted = at[1] === 'ipv6' ? 6 : family;
      return parseNetwork(cidr).family === wanted ? [] : [new Problem(at, `an IPv${wanted} network`, cidr)];
    });
  }),

  rule(
    ['cluster', 'nodes'],
    ({ cluster, nodes }) => {
      const count = Object.keys(nodes).length;
      return kubernetesNetworks(cluster, 'podSubnets', 'podSubnet').flatMap(({ at, cidr }) => {
        const { family, bits } = parseNetwork(cidr);
        const ofNode = family === 4 ? 24 : 64;
        // The controller manager refuses a network that has more than 65536 of these.
        if (bits >= ofNode - 16 && bits <= ofNode && 2 ** (ofNode - bits) >= count) return [];
        const expected = `a /${ofNode - 16} or smaller with room for ${counted(count, 'node')}, each with a /${ofNode}`;
        return [new Problem(at, expected, cidr)];
      });
    },
    { everyNode: true },
  ),

  rule(['cluster'], ({ cluster }) =>
    kubernetesNetworks(cluster, 'serviceSubnets', 'serviceSubnet').flatMap(({ at, cidr }) => {
      const { family, bits } = parseNetwork(cidr);
      const largest = family === 4 ? 12 : 108;
      const expected = `at most a /${largest}, the largest that Kubernetes accepts`;
      return bits >= largest ? [] : [new Problem(at, expected, cidr)];
    }),
  ),
];

interface Subnet {
  at: PropertyKey[];
  name: string;
  cidr: string;
}

function subnets({ cluster, networks }: Pick<StackConfig, 'cluster' | 'networks'>): Subnet[] {
  return [
    { at: ['cluster', 'subnet'], name: 'cluster.subnet', cidr: cluster.subnet },
    ...(cluster.ipv6
      ? [{ at: ['cluster', 'ipv6', 'subnet'], name: 'cluster.ipv6.subnet', cidr: cluster.ipv6.subnet }]
      : []),
    ...Object.entries(networks).map(([name, { subnet }]) => ({
      at: ['networks', name, 'subnet'],
      name: `networks.${name}`,
      cidr: subnet,
    })),
    ...kubernetesNetworks(cluster, 'podSubnets', 'podSubnet'),
    ...kubernetesNetworks(cluster, 'serviceSubnets', 'serviceSubnet'),
  ];
}

/** The network of that key, and its IPv6 counterpart in a dual-stack cluster. */
function kubernetesNetworks(
  cluster: StackConfig['cluster'],
  key: 'podSubnets' | 'serviceSubnets',
  second: 'podSubnet' | 'serviceSubnet',
): Subnet[] {
  return [
    ...cluster[key].map((cidr, index) => ({ at: ['cluster', key, index], name: `cluster.${key}`, cidr })),
    ...(cluster.ipv6
      ? [{ at: ['cluster', 'ipv6', second], name: `cluster.ipv6.${second}`, cidr: cluster.ipv6[second] }]
      : []),
  ];
}

export function hostAddress(at: PropertyKey[], address: string, subnet: string): Problem[] {
  const problem = hostAddressProblem(address, subnet);
  return problem ? [new Problem(at, problem.expected, problem.found)] : [];
}

function networkAddress(
  at: PropertyKey[],
  cidr: string,
  network: string,
  networks: StackConfig['networks'],
): Problem[] {
  const declared = networks[network];
  if (!declared) {
    const known = Object.keys(networks);
    const expected =
      known.length === 0 ? 'a network of prox-ops:networks, which has none' : `one of ${known.join(', ')}`;
    return [new Problem(at, expected, network)];
  }
  const [address = '', bits = ''] = cidr.split('/');
  const wanted = declared.subnet.split('/')[1] ?? '';
  if (bits !== wanted) return [new Problem(at, `the prefix length of ${network}, /${wanted}`, `/${bits}`)];
  return hostAddress(at, address, declared.subnet);
}

/** `10.0.0.5/24` is the address of a host, not of a network. */
function networkBase(at: PropertyKey[], cidr: string): Problem[] {
  const base = networkOf(cidr);
  return base === cidr ? [] : [new Problem(at, `the network's own address, ${base}`, cidr)];
}
