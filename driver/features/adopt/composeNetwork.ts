import { named } from '@prox-ops/operations/runtime/words';
import { isDeepStrictEqual } from 'node:util';
import {
  addressText,
  networkContains,
  familyOf,
  networkOf,
  parseNetwork,
  shortForm,
  urlHost,
} from '../../../config/values/ip';
import { linkAddressesIn } from '../../../config/machines/nics';
import { mapping, textsIn, type Mapping } from '../../../config/reading/values';
import { INTERFACES, mainDocument, mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import type { Findings } from './findings';
import { nestedValue, asText } from './liveCluster';
import type { Pair } from './pairing';
import { mostCommon, numberedValues } from './properties';

/** A NIC of a VM with its settings in the machine configuration. */
interface LiveNic {
  mac: string;
  bridge: string;
  vlan: number | undefined;
  mtu: number | undefined;
  /** The fixed ones, in CIDR notation. */
  addresses: string[];
  /** Of its default routes. */
  gateways: string[];
  dhcp: boolean;
  trunks: number[];
}

/** NICs in their order. Cloud-init has the addresses that the machine configuration lacks. */
export function liveNics({ options, documents }: Pair): LiveNic[] {
  const interfaces = mappingsInList(nestedValue(mainDocument(documents), ...INTERFACES));
  return numberedValues(options, 'net').map(({ key, value: { macaddr: mac = '', bridge = '', tag, mtu, trunks } }) => {
    const entry = interfaces.find((one) => nestedValue(one, 'deviceSelector', 'hardwareAddr') === mac.toLowerCase());
    const { ip, ip6, gw, gw6 } = options[key.replace('net', 'ipconfig')] ?? {};
    const routes = mappingsInList(entry?.['routes']).filter(({ network }) => String(network).endsWith('/0'));
    const addresses = textsIn([...textsIn(entry?.['addresses']), ip, ip6]).filter((one) => one.includes('/'));
    // A snippet of cloud-init cannot be read, and may have a fixed address.
    const isUnconfigured = !entry && addresses.length === 0 && !options['cicustom']?.['']?.includes('network=');
    return {
      mac,
      bridge,
      vlan: Number(tag) || undefined,
      mtu: Number(mtu) || undefined,
      addresses: [...new Set(addresses)],
      gateways: textsIn([...routes.map(({ gateway }) => gateway), gw, gw6]),
      dhcp: entry?.['dhcp'] === true || ip === 'dhcp' || isUnconfigured,
      trunks: trunks?.split(';').map(Number) ?? [],
    };
  });
}

/** The keys of `cluster` for the first NIC of every node, and for pods and services. */
export function clusterNetwork(pairs: Pair[], main: Mapping, findings: Findings): Mapping {
  const firsts = pairs.flatMap((pair) => (pair.metal ? [] : firstNic(pair, findings)));
  const ofMetal = pairs.flatMap(({ node, metal }) =>
    metal ? node.addresses.filter((one) => one.startsWith(`${node.address}/`)) : [],
  );
  const subnet = mostCommon([...firsts.map(({ own }) => own), ...ofMetal].map(networkOf)) ?? '';
  const dhcp = firsts.every((nic) => nic.dhcp);
  const [vlan, ...otherVlans] = new Set(firsts.map((nic) => nic.vlan));
  if (otherVlans.length > 0) {
    const found = [vlan, ...otherVlans].map((one) => one ?? 'none').join(', ');
    findings.problem(
      `The first NICs of the VMs have different VLAN tags (${found}), but cluster.vlan is one tag for all. ` +
        'Give them the same tag.',
    );
  }
  const ofFamily = (values: string[], family = familyOf(subnet)): string | undefined =>
    mostCommon(values.filter((one) => familyOf(one) === family));
  const gateways = firsts.flatMap((nic) => nic.gateways);
  const gateway = ofFamily(gateways) ?? ofFamily(pairs.flatMap(({ node }) => node.gateways));
  const [pods = [], services = []] = ['podSubnets', 'serviceSubnets'].map((key) =>
    textsIn(nestedValue(main, 'cluster', 'network', key)),
  );
  const podSubnet = ofFamily(pods, 6);
  const ipv6 = {
    subnet: ipv6Subnet(pairs, podSubnet),
    gateway: ofFamily(gateways, 6),
    podSubnet,
    serviceSubnet: ofFamily(services, 6),
    first: familyOf(services[0] ?? '') === 6 || undefined,
  };
  return {
    subnet,
    vlan,
    mtu: new Set(firsts.map(({ mtu }) => mtu)).size === 1 ? firsts[0]?.mtu : undefined,
    // With DHCP, no node uses this value.
    gateway: gateway ?? (dhcp && subnet !== '' ? addressText(parseNetwork(subnet).first + 1n, familyOf(subnet)) : ''),
    dhcp: (dhcp && firsts.length > 0) || undefined,
    podSubnets: [ofFamily(pods) ?? '10.244.0.0/16'],
    serviceSubnets: [ofFamily(services) ?? '10.96.0.0/12'],
    ipv6: familyOf(subnet) === 4 && ipv6.subnet && ipv6.podSubnet && ipv6.serviceSubnet ? ipv6 : undefined,
  };
}

/** The IPv6 network of the first NICs. Of several, that of the kubelets. */
function ipv6Subnet(pairs: Pair[], podSubnet = '::/128'): string | undefined {
  const networksOf = (addresses: string[]): string[] =>
    addresses
      .filter((one) => /^(?!fe80).*:.*\/(?!128)/i.test(one) && !networkContains(parseNetwork(podSubnet), bare(one)))
      .map(networkOf)
      // A node gets a derived address only in a /64.
      .filter((subnet) => subnet.endsWith('/64') || pairs.every((pair) => ipv6In(subnet, pair)));
  const fixed = networksOf(pairs.flatMap((pair) => liveNics(pair)[0]?.addresses ?? []));
  const subnets = fixed.length > 0 ? fixed : networksOf(pairs.flatMap(({ node }) => node.addresses));
  return (
    subnets.find((one) => pairs.some(({ node }) => networkContains(parseNetwork(one), node.ipv6 ?? '::'))) ?? subnets[0]
  );
}

/** The address that a node has in an IPv6 network: that of its kubelet, or else a fixed one of its first NIC. */
export function ipv6In(subnet: string | undefined, pair: Pair): string | undefined {
  const own = textsIn([pair.node.ipv6, ...(liveNics(pair)[0]?.addresses ?? []).map(bare)]);
  const address = own.find((one) => subnet !== undefined && networkContains(parseNetwork(subnet), one));
  return address && shortForm(address);
}

function bare(cidr: string): string {
  return cidr.split('/')[0] ?? '';
}

/** Whether the node has its address from DHCP. */
function usesDhcp(pair: Pair): boolean {
  const { address, documents, hasFixedAddress } = pair.node;
  // It may be on a bond or a VLAN above the NIC.
  if (hasFixedAddress === true || linkAddressesIn(documents).some((one) => one.address === address)) return false;
  if (pair.metal) return pair.metal['platform'] === undefined;
  const [nic] = liveNics(pair);
  return nic?.dhcp === true && !nic.addresses.some((one) => bare(one) === address);
}

/** prox-ops finds a node by its address, so a lease must not move. */
export function noteLeases(pairs: Pair[], findings: Findings): void {
  const leased = pairs.filter(usesDhcp);
  if (leased.length === 0) return;
  const names = named(leased.map(({ node }) => node.name));
  const settle = 'reserve the `address` of each for its MAC address in your DHCP server';
  findings.differs(
    'DHCP leases',
    `${names} from DHCP`,
    'fixed addresses',
    settle,
    `DHCP gives the addresses of ${names}. prox-ops cannot reach a node whose address changes, so ${settle}.`,
  );
}

/** A new VM gets the node's address on its first NIC, and must be reachable there before it is configured. */
function firstNic(pair: Pair, findings: Findings): (LiveNic & { own: string })[] {
  const { name, address, addresses } = pair.node;
  const [nic, ...others] = liveNics(pair);
  const own = [...(nic?.addresses ?? []), ...addresses].find((one) => one.startsWith(`${address}/`));
  if (nic && own !== undefined && !others.some((other) => other.addresses.includes(own)))
    return [{ ...nic, own, dhcp: usesDhcp(pair) }];
  findings.problem(
    `${name} would lose its address ${address}, because a new VM gets it on its first NIC, and it is on another one. ` +
      'Swap the NICs in Proxmox, so that net0 has that address.',
  );
  return [];
}

/**
 * The keys `vip` and `endpoint`. The endpoint must not change, because the tokens of service accounts name it.
 * @param network from `clusterNetwork`. A VIP outside its subnets, or of only some VMs, stays in a patch.
 */
export function apiAddress(controlPlanes: Pair[], network: Mapping): Mapping {
  const subnets = textsIn([network['subnet'], mapping(network['ipv6'])['subnet']]).filter((one) => one !== '');
  const vips = controlPlanes.map(({ node, metal }) => (metal ? [] : vipsIn(node.documents)));
  const vip = vips[0]?.find(
    (address) =>
      vips.every((own) => own.includes(address)) &&
      subnets.some((subnet) => networkContains(parseNetwork(subnet), address)),
  );
  const main = mainDocument(controlPlanes[0]?.documents ?? []);
  const endpoint = asText(nestedValue(main, 'cluster', 'controlPlane', 'endpoint'))?.replace(
    /(?<!:\d+\/?)\/?$/,
    ':443',
  );
  return { vip, endpoint: endpoint === `https://${urlHost(vip ?? '')}:6443` ? undefined : endpoint };
}

function vipsIn(documents: Mapping[]): string[] {
  const links = mappingsInList(nestedValue(mainDocument(documents), ...INTERFACES)).flatMap((one) => [
    one,
    ...mappingsInList(one['vlans']),
  ]);
  return textsIn([
    ...links.map((link) => nestedValue(link, 'vip', 'ip')),
    ...documents.filter(({ kind }) => kind === 'Layer2VIPConfig').map(({ name }) => name),
  ]);
}

/** The networks of links that only patches describe, like WireGuard. A policy refuses an address outside the declared ones. */
export function patchedNetworks(pairs: Pair[], cluster: Mapping, networks: Record<string, Mapping>): Mapping {
  const known = textsIn([cluster, ...Object.values(networks)].map(({ subnet }) => subnet)).filter(Boolean);
  const links = pairs.flatMap(({ documents }) => mappingsInList(nestedValue(mainDocument(documents), ...INTERFACES)));
  const addresses = links
    .filter((link) => link['dummy'] !== true && link['interface'] !== 'lo')
    .flatMap((link) => textsIn(link['addresses']))
    .filter((cidr) => cidr.includes('/') && familyOf(cidr) === familyOf(known[0] ?? ''));
  const added: string[] = [];
  for (const cidr of addresses)
    if (![...known, ...added].some((subnet) => networkContains(parseNetwork(subnet), bare(cidr))))
      added.push(networkOf(cidr));
  return Object.fromEntries(added.map((subnet, index) => [`patched-${index + 1}`, { subnet }]));
}

/** The bridge of most further NICs is written once, so that a new network or trunk gets it, too. */
export function withSharedBridge(
  networks: Record<string, Mapping>,
  nodes: [string, Mapping][],
): { trunkBridge: string | undefined; networks: Record<string, Mapping> } {
  const ofTrunks = nodes.flatMap(([, node]) => asText(node['trunkBridge']) ?? []);
  const trunkBridge = mostCommon([
    ...Object.values(networks).flatMap(({ bridge }) => asText(bridge) ?? []),
    ...ofTrunks,
  ]);
  // A network without a bridge takes that of its node's trunk.
  if (ofTrunks.some((bridge) => bridge !== trunkBridge)) return { trunkBridge, networks };
  const entries = Object.entries(networks).map(
    ([name, one]) => [name, one['bridge'] === trunkBridge ? { ...one, bridge: undefined } : one] as const,
  );
  return { trunkBridge, networks: Object.fromEntries(entries) };
}

/** The further NICs of a node. @param networks gets those that it lacks, named after their VLAN or bridge. */
export function furtherNics(pair: Pair, networks: Record<string, Mapping>): Mapping & { ofCloudInit: string[] } {
  const configured = linkAddressesIn(pair.node.documents).map(({ address }) => address);
  const addresses: Record<string, string> = {};
  const macs: Record<string, string> = {};
  let trunk: Mapping | undefined;
  for (const { mac, vlan, bridge, mtu, trunks, addresses: own } of liveNics(pair).slice(1)) {
    if (own[0] !== undefined) {
      const network = { vlan, subnet: networkOf(own[0]), bridge, mtu };
      let name = vlan === undefined ? bridge.toLowerCase().replaceAll(/[^a-z0-9]/g, '-') : `vlan${vlan}`;
      if (name in networks && networks[name]?.['subnet'] !== network.subnet) name += `-${Object.keys(networks).length}`;
      name = Object.keys(networks).find((known) => networks[known]?.['subnet'] === network.subnet) ?? name;
      networks[name] ??= network;
      addresses[name] ??= own[0];
      macs[name] ??= mac;
    } else if (trunk === undefined && vlan === undefined) {
      trunk = { trunk: { vlans: trunks, mtu }, trunkBridge: bridge };
      macs['trunk'] = mac;
    }
  }
  const ofCloudInit = Object.keys(addresses).filter((name) => !configured.includes(bare(addresses[name] ?? '')));
  return { networks: addresses, macs, ...trunk, ofCloudInit };
}

function documentOf({ documents }: Pair, wanted: string): Mapping | undefined {
  return documents.find(({ kind }) => kind === wanted);
}

/** Those of the machine configuration. A server with further settings has no address here, and so stays in a patch. */
function nameserversOf(pair: Pair): unknown[] {
  const listed = mappingsInList(nestedValue(documentOf(pair, 'ResolverConfig'), 'nameservers'));
  return [
    ...textsIn(nestedValue(mainDocument(pair.documents), 'machine', 'network', 'nameservers')),
    ...listed.map(({ address, ...more }) => (Object.keys(more).length === 0 ? address : more)),
  ];
}

function timeServersOf(pair: Pair): unknown[] {
  return [
    ...textsIn(nestedValue(mainDocument(pair.documents), 'machine', 'time', 'servers')),
    ...textsIn(nestedValue(documentOf(pair, 'TimeSyncConfig'), 'ntp', 'servers')),
  ];
}

/** The keys `nameservers` and `timeServers`. They are empty unless the machine configurations of all nodes have the same. */
export function sharedServers(pairs: Pair[]): Mapping {
  const shared = (read: (pair: Pair) => unknown[]): string[] => {
    const lists = pairs.map(read);
    const first = textsIn(lists[0]);
    return lists.every((list) => isDeepStrictEqual(list, first)) ? first : [];
  };
  return { nameservers: shared(nameserversOf), timeServers: shared(timeServersOf) };
}

/**
 * The key `cloudInit.nameservers` of a VM whose name servers come neither from its machine configuration nor from DHCP. Its next VM would
 * get those of its host.
 */
export function cloudInitServers(pair: Pair): string[] | undefined {
  const { node, options } = pair;
  const ofVm = options['nameserver']?.['']?.split(/[ ,;]+/);
  const hasThoseOfHost = options['ipconfig0'] !== undefined && ofVm === undefined;
  if (nameserversOf(pair).length > 0 || hasThoseOfHost) return undefined;
  return !usesDhcp(pair) && node.nameservers.length > 0 ? node.nameservers : ofVm;
}
