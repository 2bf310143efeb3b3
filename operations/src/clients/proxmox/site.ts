import { readGuests, type ProxmoxRow, type ResourceRow } from './guests.js';
import { readIdRules, type IdRules } from './ids.js';
import { optionParts } from './options.js';

/** The state of the Proxmox cluster. Sizes are in bytes, and undefined if the host does not answer. */
export interface ProxmoxSite {
  /** Without a quorum, Proxmox refuses every change. A single host without a cluster always has one. */
  quorate: boolean;
  hosts: SiteHost[];
  guests: SiteGuest[];
  storages: SiteStorage[];
  /** PCI mappings by name, with the hosts that have such a device; undefined if the token cannot see them. */
  mappings: Map<string, string[]> | undefined;
  usbMappings?: ProxmoxSite['mappings'];
  directoryMappings?: ProxmoxSite['mappings'];
  /** Resource pools that the token may see. */
  pools?: string[];
  /** Absent if Proxmox accepts every free VM id. */
  idRules?: IdRules;
}

export interface SiteHost {
  name: string;
  online: boolean;
  cores?: number;
  memory?: number;
  memoryUsed?: number;
  /** Bridges and SDN networks that a VM can use, as far as the token may see them. Absent while the host is offline. */
  bridges?: string[];
  /** By bridge. SDN networks do not report theirs. */
  mtus?: Record<string, number>;
  /** Why a mapped device of this host cannot be used, by the kind and name of its mapping: `usb/zigbee`. */
  brokenMappings?: Record<string, string>;
}

export type MappingKind = 'pci' | 'usb' | 'dir';

export interface SiteGuest {
  vmid: number;
  name: string;
  host: string;
  template: boolean;
  running: boolean;
  memory: number;
  /** Size of the system disk. */
  disk?: number;
  lock?: string;
}

export interface SiteStorage {
  name: string;
  host: string;
  kind: string;
  /** All hosts see the same files. */
  shared: boolean;
  available: boolean;
  content: string[];
  free?: number;
}

/** These list a content type, but only offer what another server has: VMs of ESXi, LUNs of an iSCSI target. */
const READ_ONLY = ['esxi', 'iscsi', 'iscsidirect'];

/** Whether Proxmox can create something of a content type on a storage. */
export function canStore(storage: { kind?: string; content: string[] }, content: string): boolean {
  return storage.content.includes(content) && !READ_ONLY.includes(storage.kind ?? '');
}

type Get = <T>(path: string) => Promise<T>;

/** The number of requests depends only on the number of hosts, not of guests. */
export async function readSite(get: Get): Promise<ProxmoxSite> {
  const [rows, status, mappings, usbMappings, directoryMappings, idRules] = await Promise.all([
    get<ResourceRow[]>('/cluster/resources'),
    get<{ type: string; quorate?: number }[]>('/cluster/status'),
    readMappings(get, 'pci'),
    readMappings(get, 'usb'),
    readMappings(get, 'dir'),
    readIdRules(get),
  ]);
  const byKind = { pci: mappings, usb: usbMappings, dir: directoryMappings };
  const kindsOn = (host: string): MappingKind[] =>
    (['pci', 'usb', 'dir'] as const).filter((kind) => [...(byKind[kind]?.values() ?? [])].flat().includes(host));
  const hosts = rows.filter(({ type }) => type === 'node');
  return {
    quorate: status.every(({ type, quorate }) => type !== 'cluster' || quorate === 1),
    hosts: await Promise.all(hosts.map((row) => readHost(get, row, kindsOn(row.node)))),
    guests: (await readGuests(get, rows)).map(guestOf),
    storages: rows.filter(({ type }) => type === 'storage').map(storageOf),
    mappings,
    usbMappings,
    directoryMappings,
    pools: rows.flatMap(({ type, pool }) => (type === 'pool' ? (pool ?? []) : [])),
    ...(idRules && { idRules }),
  };
}

/** Reading mappings needs the privilege Mapping.Audit, which a token may not have. */
async function readMappings(get: Get, kind: MappingKind): Promise<Map<string, string[]> | undefined> {
  try {
    const found = await get<{ id: string; map: string[] }[]>(`/cluster/mapping/${kind}`);
    return new Map(found.map(({ id, map }) => [id, map.flatMap((device) => optionParts(device)['node'] ?? [])]));
  } catch {
    return undefined;
  }
}

/** The list is named `errors` for USB, and `checks` for the other kinds. */
type CheckedMapping = { id: string } & Partial<Record<'errors' | 'checks', { severity: string; message: string }[]>>;

/** Asks the host whether its devices are still the mapped ones. It makes the same check when it starts a VM. */
async function readBrokenMappings(get: Get, host: string, kinds: MappingKind[]): Promise<Record<string, string>> {
  const broken: Record<string, string> = {};
  for (const kind of kinds)
    for (const { id, errors, checks } of await get<CheckedMapping[]>(`/cluster/mapping/${kind}?check-node=${host}`)) {
      const error = (errors ?? checks)?.find(({ severity }) => severity === 'error');
      if (error) broken[`${kind}/${id}`] = error.message.replace(/^Invalid configuration: /, '').trim();
    }
  return broken;
}

/** @param mapped the kinds of mappings that have a device on this host. */
async function readHost(
  get: Get,
  { node, status, maxcpu, maxmem, mem }: ResourceRow,
  mapped: MappingKind[],
): Promise<SiteHost> {
  const online = status === 'online';
  const bridges = online ? await get<Bridge[]>(`/nodes/${node}/network?type=any_bridge`) : undefined;
  return {
    name: node,
    online,
    ...(bridges && { bridges: bridges.map(({ iface }) => iface).sort(), mtus: mtusOf(bridges) }),
    ...(online && mapped.length > 0 && { brokenMappings: await readBrokenMappings(get, node, mapped) }),
    ...(maxcpu !== undefined && { cores: maxcpu }),
    ...(maxmem !== undefined && { memory: maxmem }),
    ...(mem !== undefined && { memoryUsed: mem }),
  };
}

interface Bridge {
  iface: string;
  type?: string;
  mtu?: number | string;
}

function mtusOf(bridges: Bridge[]): Record<string, number> {
  const own = bridges.filter(({ type }) => type === 'bridge' || type === 'OVSBridge');
  return Object.fromEntries(own.map(({ iface, mtu = 1500 }) => [iface, Number(mtu)]));
}

function guestOf({ vmid, name = '', node, template, status, maxmem = 0, maxdisk, lock }: ProxmoxRow): SiteGuest {
  const running = status === 'running';
  return {
    vmid,
    name,
    host: node,
    template: template === 1,
    running,
    memory: maxmem,
    ...(maxdisk !== undefined && { disk: maxdisk }),
    ...(lock !== undefined && { lock }),
  };
}

function storageOf({
  storage = '',
  node,
  plugintype = '',
  status,
  content = '',
  shared,
  maxdisk,
  disk,
}: ResourceRow): SiteStorage {
  return {
    name: storage,
    host: node,
    kind: plugintype,
    shared: shared === 1,
    available: status === 'available',
    content: content.split(','),
    ...(maxdisk !== undefined && disk !== undefined && { free: maxdisk - disk }),
  };
}
