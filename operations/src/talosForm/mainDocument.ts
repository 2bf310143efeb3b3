import { isIPv6 } from 'node:net';
import { isMapping, mapping, valueAt, withValueAt, type Mapping } from '../runtime/values.js';

export const INTERFACES = ['machine', 'network', 'interfaces'];

/** The v1alpha1 document. */
export function mainDocument(documents: Mapping[]): Mapping {
  return documents.find(({ kind }) => kind === undefined) ?? {};
}

/** The mappings in a list; empty if the value is not a list. */
export function mappingsInList(value: unknown): Mapping[] {
  return Array.isArray(value) ? value.filter(isMapping) : [];
}

/**
 * The same configuration with one entry in `machine.network.interfaces` for each NIC, selected by its MAC, as prox-ops writes
 * it. The name of a NIC depends on the image and the machine type, so the next VM may have another one. The added key
 * `selector` lists how the NIC was selected.
 * @param macs of the VM's NICs, by their number. Lower case.
 */
export function byHardwareAddress(documents: Mapping[], macs: string[]): Mapping[] {
  const main = mainDocument(documents);
  const entries = new Map<unknown, Mapping>();
  const add = (hardwareAddr: string, settings: Mapping): void => {
    const entry = entries.get(hardwareAddr) ?? { deviceSelector: { hardwareAddr } };
    for (const [key, value] of Object.entries(settings))
      entry[key] = Array.isArray(value)
        ? [entry[key] ?? [], key === 'routes' ? mappingsInList(value).map(route) : value].flat()
        : value;
    entries.set(hardwareAddr, entry);
  };
  for (const entry of mappingsInList(valueAt(main, INTERFACES))) {
    const { interface: name, deviceSelector, ...settings } = entry;
    const mac = deviceSelector ? selected(deviceSelector, macs) : named(name, documents, macs);
    if (mac === undefined) entries.set(entry, entry);
    else add(mac, { selector: [name ?? deviceSelector], ...settings });
  }
  const others = documents.filter((document) => {
    const [mac, settings] = [named(document['link'] ?? document['name'], documents, macs), linkSettings(document)];
    if (mac === undefined || !settings) return document !== main;
    add(mac, { selector: [document['kind']], ...settings });
    return false;
  });
  return [mapping(withValueAt(main, INTERFACES, [...entries.values()])), ...others];
}

function route({ destination, network = destination, ...rest }: Mapping): Mapping {
  return { network: network || (isIPv6(String(rest['gateway'])) ? '::/0' : '0.0.0.0/0'), ...rest };
}

function selected(selector: unknown, macs: string[]): string | undefined {
  const text = JSON.stringify(selector ?? '').toLowerCase();
  const [mac] = /(\w\w:){5}\w\w/.exec(text) ?? [];
  if (mac !== undefined) return mac;
  const slot = /"buspath":"0000:0[06]:(\w\w)\.0"/.exec(text)?.[1];
  if (slot !== undefined) return macs[Number.parseInt(slot, 16) - FIRST_SLOT];
  return macs.length === 1 ? macs[0] : undefined;
}

/** The PCI slot of net0. */
const FIRST_SLOT = 18;

function named(name: unknown, documents: Mapping[], macs: string[]): string | undefined {
  const alias = documents.find((one) => one['kind'] === 'LinkAliasConfig' && one['name'] === name);
  if (alias) return selected(alias['selector'], macs);
  const [, position, slot] = /^(?:eth(\d+)|en(?:p[06])?s(\d+))$/.exec(String(name)) ?? [];
  if (position !== undefined) return macs.filter(Boolean)[Number(position)];
  if (slot !== undefined) return macs[Number(slot) - FIRST_SLOT];
  return macs.filter(Boolean).find((mac) => name === `enx${mac.replaceAll(':', '')}`);
}

/** A network document of Talos 1.12 as settings of an interface; undefined if these cannot express all of it. */
function linkSettings(document: Mapping): Mapping | undefined {
  const hasOnly = (value: Mapping, ...keys: string[]): boolean =>
    Object.keys(value).every((key) => ['apiVersion', 'kind', 'name', ...keys].includes(key));
  const { kind, name, mtu, up } = document;
  const [addresses, routes] = [mappingsInList(document['addresses']), mappingsInList(document['routes'])];
  if (kind === 'DHCPv4Config' && hasOnly(document)) return { dhcp: true };
  if (kind === 'Layer2VIPConfig') return { vip: { ip: name } };
  const isPlain =
    hasOnly(document, 'up', 'mtu', 'addresses', 'routes') &&
    addresses.every((one) => hasOnly(one, 'address')) &&
    routes.every((one) => hasOnly(one, 'destination', 'gateway', 'source', 'metric', 'mtu'));
  if (kind !== 'LinkConfig' || up === false || !isPlain) return undefined;
  return { addresses: addresses.map(({ address }) => address), routes, ...(mtu !== undefined && { mtu }) };
}
