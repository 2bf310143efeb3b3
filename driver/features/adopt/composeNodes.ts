import { isDeepStrictEqual } from 'node:util';
import { busOf, keyOf, slotAt } from '@prox-ops/operations/clients/diskSlots';
import { argumentsFor } from '@prox-ops/operations/vmOptions/vmOptions';
import { mapValues } from 'es-toolkit/object/mapValues';
import { omitBy } from 'es-toolkit/object/omitBy';
import { type DataDiskPlan, LEAST_MEMORY, TEMPLATE_DISK } from '../../../config/nodes/placement';
import { reservedTags } from '../../../config/plan';
import { mapping, type Mapping } from '../../../config/reading/values';
import type { Variant } from '../../../config/schema';
import { mainDocument, mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import { isLiteral } from '../../../config/values/secretNames';
import { isSecret } from '../../../config/values/secrets';
import { furtherNics, ipv6In, liveNics, cloudInitServers } from './composeNetwork';
import { nestedValue, asText } from './liveCluster';
import type { Pair } from './pairing';
import { withoutEmptyValues, mostCommon, numberedValues } from './properties';
import { scratchSlotOf } from './disks';

const TAG = /^[a-z0-9_][a-z0-9_.+-]*$/;
/** Talos gives it to every control plane. */
const OWN_LABEL = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** That of a clone, and those that have no installer. */
const WITHOUT_KEY = ['nocloud', 'container', undefined];

export type NodePlacement = Record<'bridge' | 'storage' | 'dataStorage', string | undefined>;

export function placesOf(pair: Pair): NodePlacement {
  const [system, data] = [pair.options['system'], adoptedDataDisks(pair)[0]];
  return { bridge: liveNics(pair)[0]?.bridge, storage: system?.['storage'], dataStorage: data?.storage };
}

/** In the order of their slots. A physical disk has no storage, and is not among them. */
export function adoptedDataDisks(pair: Pair): DataDiskPlan[] {
  if (scratchSlotOf(pair) !== undefined) return [];
  const disks = Object.entries(pair.options).flatMap(([key, { size, storage }]) => {
    const slot = slotAt(key);
    return slot === undefined || storage === undefined ? [] : [{ slot, size: Number(size), storage }];
  });
  return disks.sort((one, other) => one.slot - other.slot);
}

/** The value of `dataDisk`. The place in the list is the SCSI slot, so disks on other buses come last. */
function dataDiskEntries(pair: Pair): unknown {
  const entries: (number | Mapping | undefined)[] = [];
  for (const { slot, size, storage } of adoptedDataDisks(pair)) {
    const place = storage !== placesOf(pair).dataStorage && { storage };
    if (busOf(slot) === 'scsi') entries[slot - 1] = place ? { size, ...place } : size;
    else entries.push({ size, ...place, interface: keyOf({ slot }) });
  }
  const list = Array.from(entries, (entry) => entry ?? 0);
  return list.length > 1 || typeof list[0] === 'object' ? list : (list[0] ?? 0);
}

function hardwareOf(pair: Pair): Mapping {
  const { cores, sockets, memory, system } = pair.options;
  return {
    cores: Number(cores?.[''] ?? 1),
    sockets: Number(sockets?.[''] ?? 1),
    memory: Number(memory?.[''] ?? 512),
    disk: Number(system?.['size'] ?? 0),
    dataDisk: dataDiskEntries(pair),
  };
}

/** The hardware of most nodes with this role, but no less than a new node needs. */
export function roleHardware(pairs: Pair[], role: 'controlplane' | 'worker'): Mapping {
  const own = pairs.filter(({ node }) => node.role === role);
  const all = (own.length > 0 ? own : pairs).map(hardwareOf);
  const usual = (key: string): unknown => mostCommon(all.map((one) => one[key]));
  const common = Object.keys(all[0] ?? {}).map((key): [string, unknown] => [key, usual(key)]);
  const shared = Object.fromEntries(common.filter(([key, value]) => key !== 'dataDisk' || value !== 0));
  const atLeast = (key: string, least: number): number => Math.max(Number(shared[key] ?? 0), least);
  return { ...shared, memory: atLeast('memory', LEAST_MEMORY), disk: atLeast('disk', TEMPLATE_DISK) };
}

export interface NodeContext {
  clusterName: string;
  /** Only with dual stack. */
  ipv6Subnet: string | undefined;
  role: Mapping;
  /** Those of its host. */
  places: NodePlacement;
  networks: Record<string, Mapping>;
  variant: Variant;
  release: 'b' | undefined;
}

/** A node in the stack file. */
export function composeNode(
  pair: Pair,
  { clusterName, ipv6Subnet, role, places, networks, variant, release }: NodeContext,
): Mapping {
  const { node, vm, options } = pair;
  const machine = nestedValue(mainDocument(pair.documents), 'machine');
  const ownTags = reservedTags({ cluster: { name: clusterName } }, { role: node.role, variant });
  const textsAt = (key: string): Record<string, string> => mapValues(mapping(nestedValue(machine, key)), String);
  // A label with a secret stays in a patch, where it is encrypted.
  const labels = omitBy(textsAt('nodeLabels'), (text, name) => isLiteral(text) && isSecret([name], text));
  const common = {
    variant: variant === 'standard' ? undefined : variant,
    labels: unusualValues(labels, node.role === 'controlplane' ? { [OWN_LABEL]: '' } : {}),
    // prox-ops writes these in one way for each role. The other one stays in a patch.
    taints: node.role === 'worker' ? registeredTaints(machine) : textsAt('nodeTaints'),
    release,
  };
  // Without `mac`, its network stays as it is, in its patches.
  if (pair.metal)
    return withoutEmptyValues({
      role: node.role,
      metal: pair.metal,
      address: node.address,
      uuid: node.uuid,
      ...common,
    });
  const { ofCloudInit, ...nics } = furtherNics(pair, networks);
  return withoutEmptyValues({
    role: node.role,
    vmId: vm.vmId,
    host: vm.host,
    address: node.address,
    ipv6: ipv6In(ipv6Subnet, pair),
    uuid: vm.uuid,
    mac: liveNics(pair)[0]?.mac,
    ...nics,
    ...unusualValues(placesOf(pair), places),
    pool: vm.pool,
    ...pciDevicesOf(pair),
    usb: mappingsOf(pair, 'usb'),
    hardware: unusualValues(hardwareOf(pair), { dataDisk: 0, ...role }),
    vm: scratchDiskOf(pair),
    platform: WITHOUT_KEY.includes(node.platform) ? undefined : node.platform,
    bios: options['bios']?.[''],
    cloudInit: withoutEmptyValues({ nameservers: cloudInitServers(pair), networks: ofCloudInit }),
    onBoot: options['onboot']?.[''] === '1' ? undefined : false,
    startup: argumentsFor('startup', options['startup'] ?? {}),
    tags: Object.keys(options['tags'] ?? {}).filter((tag) => !ownTags.includes(tag) && TAG.test(tag)),
    ...common,
  });
}

export function pciDevicesOf(pair: Pair): { pci: string[]; unmanaged: string[] } {
  const byAddress = numberedValues(pair.options, 'hostpci').filter(({ value }) => value['mapping'] === undefined);
  return { pci: mappingsOf(pair, 'hostpci'), unmanaged: byAddress.map(({ key }) => key) };
}

/** The names of the resource mappings that a VM uses. @param kind `hostpci` or `usb`. */
export function mappingsOf({ options }: Pair, kind: string): string[] {
  return numberedValues(options, kind).flatMap(({ value }) => value['mapping'] ?? []);
}

function scratchDiskOf(pair: Pair): Mapping | undefined {
  const slot = scratchSlotOf(pair);
  if (slot === undefined) return undefined;
  const { size, storage } = pair.options[slot] ?? {};
  const place = storage !== placesOf(pair).storage && { datastoreId: storage };
  return { disks: { [slot]: { size: Number(size), ...place } } };
}

/** A worker can get taints only from its kubelet. */
function registeredTaints(machine: unknown): Record<string, string> {
  const taints = mappingsInList(nestedValue(machine, 'kubelet', 'extraConfig', 'registerWithTaints'));
  return Object.fromEntries(
    taints.map(({ key, value, effect }) => [String(key), [asText(value), asText(effect)].filter(Boolean).join(':')]),
  );
}

/** The values that differ from the usual ones. */
export function unusualValues(own: Mapping, usual: Mapping): Mapping {
  return Object.fromEntries(Object.entries(own).filter(([key, value]) => !isDeepStrictEqual(value, usual[key])));
}
