import { isIP } from 'node:net';
import { addressNumber, familyOf } from '../values/ip';
import type { NodePlan } from '../plan';
import { Problem } from '../problem';
import { isDeletion, listOf, mapping, valueAt, type Mapping } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, isDeletedAfter, type PatchLayer } from './layers';

const INTERFACES = ['machine', 'network', 'interfaces'];

/** What an entry of machine.network.interfaces, or a network document, configures. */
interface Link {
  /** With the virtual address. */
  addresses: unknown[];
  routes: unknown[];
  /** Names or selectors of the links that it takes into a bond or a bridge. */
  members: unknown[];
  /** Name or selector of the link on which it turns DHCP on. */
  dhcp?: unknown;
}

/** The entry that prox-ops writes for a NIC. */
interface OwnLink extends Link {
  mac: string;
  /** Its position among the NICs of the VM. */
  index: number;
}

/** Patches that take over a NIC which prox-ops configures, or give its address, route or VIP to a link once more. */
export function repeatedInterfaces(config: StackConfig): Problem[] {
  return inLayers(config, repeatedIn);
}

function repeatedIn(layers: PatchLayer[], node: NodePlan): Problem[] {
  const own = ownLinks(layers, node);
  const aliases = layers.map(({ patch }) => mapping(patch)).filter(({ kind }) => kind === 'LinkAliasConfig');
  return layers.flatMap(({ patch, at }, index) => {
    if (!at || (!('kind' in patch) && isDeletedAfter(layers, index, INTERFACES))) return [];
    const found = new Set(linksOf(patch).flatMap((link) => own.flatMap((nic) => conflicts(link, nic, aliases))));
    if (found.size === 0) return [];
    const what = new Intl.ListFormat('en-GB').format(found);
    const text = `The network of ${node.name} may not work, because this patch ${what}. prox-ops configures the NICs itself.`;
    const remedy =
      "Remove that from the patch, and use the node's address and networks, cluster.gateway, cluster.vip or cluster.dhcp. " +
      'Or leave the NICs of all VMs to your patches, with cluster.configureNics: false.';
    const expected = 'settings that prox-ops does not write for a NIC';
    return [new Problem(at, expected, 'a patch with such settings', text, { remedy, nodes: [node.name] })];
  });
}

/** Without those that a later patch deletes, and without a trunk, which has no address to lose. */
function ownLinks(layers: PatchLayer[], { nics }: NodePlan): OwnLink[] {
  const index = layers.findIndex(({ patch, at }) => !at && entriesOf(patch).length > 0);
  if (isDeletedAfter(layers, index, INTERFACES)) return [];
  const deleted = JSON.stringify(layers.slice(index + 1).flatMap(({ patch }) => entriesOf(patch).filter(isDeletion)));
  return entriesOf(layers[index]?.patch)
    .map((entry) => {
      const mac = String(mapping(entry.deviceSelector).hardwareAddr);
      return { ...ofEntry(entry), mac, index: nics.findIndex((nic) => nic.mac.toLowerCase() === mac) };
    })
    .filter(({ mac, addresses, dhcp }) => !deleted.includes(mac) && (addresses.length > 0 || dhcp !== undefined));
}

function entriesOf(patch: unknown): Mapping[] {
  return listOf(valueAt(patch, INTERFACES)).map(mapping);
}

function linksOf(patch: object): Link[] {
  if ('kind' in patch) return isDeletion(patch) ? [] : [ofDocument(mapping(patch))];
  const entries = entriesOf(patch).filter((entry) => !isDeletion(entry));
  return [...entries, ...entries.flatMap(({ vlans }) => listOf(vlans).map(mapping))].map(ofEntry);
}

function ofEntry({ addresses, cidr, vip, routes, bond, bridge, dhcp, ...link }: Mapping): Link {
  const self = link.interface ?? link.deviceSelector;
  const members = [bond, bridge]
    .map(mapping)
    .flatMap((group) => [group.interfaces, group.deviceSelectors].flatMap(listOf));
  return {
    addresses: [...listOf(addresses), cidr, mapping(vip).ip].filter((address) => address !== undefined),
    routes: listOf(routes),
    members: link.bridgePort === undefined ? members : [...members, self],
    ...(String(dhcp) === 'true' && { dhcp: self }),
  };
}

function ofDocument({ kind, name, addresses, routes, links }: Mapping): Link {
  return {
    addresses: kind === 'Layer2VIPConfig' ? [name] : listOf(addresses).map((entry) => mapping(entry).address),
    routes: listOf(routes),
    members: kind === 'BondConfig' || kind === 'BridgeConfig' ? listOf(links) : [],
    ...(kind === 'DHCPv4Config' && { dhcp: name }),
  };
}

/** @returns ends of the sentence "this patch ...". */
function conflicts(link: Link, nic: OwnLink, aliases: Mapping[]): string[] {
  const isNic = (other: unknown): boolean => other !== undefined && selects(other, nic, aliases);
  const own = nic.addresses.map(addressOf);
  const repeated = link.addresses.filter(
    (address) => addressOf(address) !== undefined && own.includes(addressOf(address)),
  );
  const families = nic.routes.flatMap(defaultRoute);
  return [
    ...(link.members.some(isNic) ? [`takes the NIC ${nic.mac} into a bond or a bridge`] : []),
    ...repeated.map((address) => `repeats the address ${String(address)}`),
    ...(link.routes.flatMap(defaultRoute).some((family) => families.includes(family))
      ? ['adds a second default route']
      : []),
    ...(nic.dhcp === undefined && isNic(link.dhcp) ? [`turns on DHCP for the NIC ${nic.mac}`] : []),
  ];
}

function addressOf(text: unknown): bigint | undefined {
  const [address = ''] = String(text).split('/');
  return isIP(address) === 0 || /:.*\.|%/.test(address) ? undefined : addressNumber(address);
}

/** @returns the IP family of a default route. One with its own metric or table does not compete with ours. */
function defaultRoute(route: unknown): number[] {
  const { network, destination = network ?? '/0', gateway, metric, table } = mapping(route);
  const isDefault = typeof destination === 'string' && /^$|\/0$/.test(destination);
  if (!isDefault || typeof gateway !== 'string' || metric !== undefined || table !== undefined) return [];
  return [familyOf(gateway)];
}

/** MTUs of the stack file that Talos does not get, because a patch has another one for the same NIC. */
export function overriddenMtus(config: StackConfig): Problem[] {
  return inLayers(config, (layers, { name, nics }) => {
    const aliases = layers.map(({ patch }) => patch).filter(({ kind }) => kind === 'LinkAliasConfig');
    const links = layers.flatMap(({ patch, at }) => {
      const entries = patch['kind'] === 'LinkConfig' ? [{ ...patch, interface: patch['name'] }] : entriesOf(patch);
      return entries.map((entry: Mapping) => ({ link: entry.interface ?? entry.deviceSelector, mtu: entry.mtu, at }));
    });
    return nics.flatMap(({ mac, mtu, network, trunks }, index) => {
      const isOfNic = (link: unknown): boolean => selects(link, { mac: mac.toLowerCase(), index }, aliases);
      const last = links.findLast(
        (one) => one.at && one.mtu !== undefined && one.link !== undefined && isOfNic(one.link),
      );
      if (mtu === undefined || !last?.at || Number(last.mtu) === mtu) return [];
      const key = `${trunks ? 'trunk' : network === undefined ? 'cluster' : `networks.${network}`}.mtu`;
      const text = (nodes: string): string =>
        `Talos keeps the MTU ${String(last.mtu)} on ${nodes}, because this patch overrides ${key}, which is ${mtu}.`;
      const remedy = `Set mtu: ${mtu} in the patch, or remove that line.`;
      return new Problem(last.at, `the MTU ${mtu}`, String(last.mtu), text, { remedy, nodes: [name] });
    });
  });
}

const MAC = /(?:[0-9a-f]{2}:){5}[0-9a-f]{2}/;

/** @param link a name, an alias or a selector. A selector without a hardware address is taken to match the first NIC. */
function selects(link: unknown, { mac, index }: Pick<OwnLink, 'mac' | 'index'>, aliases: Mapping[]): boolean {
  const alias = aliases.find(({ name }) => name === link || String(name).replace('%d', '0') === link);
  if (typeof link === 'string' && !alias) {
    // Proxmox puts the NICs into the PCI slots from 18 on.
    const names = [`eth${index}`, `ens${18 + index}`, `enp0s${18 + index}`, `enp6s${18 + index}`];
    return [...names, `enx${mac.replaceAll(':', '')}`].includes(link);
  }
  const selector = JSON.stringify(alias?.selector ?? link).toLowerCase();
  if (MAC.test(selector)) return selector.includes(mac);
  // Another driver is that of a card which is passed through.
  return index === 0 && (!selector.includes('driver') || selector.includes('virtio'));
}
