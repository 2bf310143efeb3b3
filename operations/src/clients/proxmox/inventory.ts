import { tagsIn } from './options.js';
import { isOwnershipTag } from './ownershipTag.js';
import { readGuests, type ProxmoxRow, type ResourceRow } from './guests.js';
import { withoutZfsCache } from './hostMemory.js';
import { readIdRules, type IdRules } from './ids.js';
import { type MappingKind, readPath, type Reader, readMappings, readStorages } from './reads.js';
import { isHostDown, ProxmoxError } from './request.js';
import { readStorageEntries } from './volumes.js';
import { onError } from '../../runtime/errors.js';
import { GIB } from '../../runtime/sizes.js';

/** What a Proxmox cluster has. Sizes are in bytes, and undefined if the host does not answer. */
export interface Inventory {
  hosts: SiteHost[];
  guests: SiteGuest[];
  /** Guests that have taken the id of a node's deleted VM. They are not in `guests`. See `withStrangersApart`. */
  strangers?: SiteGuest[];
  storages: SiteStorage[];
  /** PCI mappings by name, with the hosts that have such a device; undefined if the token cannot see them. */
  mappings: Map<string, string[]> | undefined;
}

/** The inventory, with all else that decides whether Proxmox can create a VM. */
export interface ProxmoxSite extends Inventory {
  /** Without a quorum, Proxmox refuses every change. A single host without a cluster always has one. */
  quorate: boolean;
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
  /** It answers, but its service pvestatd has not reported for minutes. So its sizes and storages are not known. */
  isStale?: true;
  cores?: number;
  memory?: number;
  /** In a `ProxmoxSite`, see `withoutZfsCache`. */
  memoryUsed?: number;
  /** Bridges and SDN networks that a VM can use, as far as the token may see them. Absent while the host is offline. */
  bridges?: string[];
  /** By bridge. SDN networks do not report theirs. */
  mtus?: Record<string, number>;
  /** Why a mapped device of this host cannot be used, by the kind and name of its mapping: `usb/zigbee`. */
  brokenMappings?: Record<string, string>;
}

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
  container?: true;
  ownershipTags?: string[];
  pool?: string;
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
  /** Only for ZFS, and only in a `ProxmoxSite`: its disks are thin. */
  sparse?: true;
}

/** These list a content type, but only offer what another server has: VMs of ESXi, LUNs of an iSCSI target. */
const READ_ONLY = ['esxi', 'iscsi', 'iscsidirect'];

/**
 * Whether a storage may have volumes of a content type. `images` means the disks of VMs, which Proxmox VE 9.3 also
 * allows with the narrower type `vm-vol`. @param allowed its content types, also as Proxmox joins them.
 */
export function allowsContent(allowed: string | string[], content: string): boolean {
  const types = typeof allowed === 'string' ? allowed.split(',') : allowed;
  return types.includes(content) || (content === 'images' && types.includes('vm-vol'));
}

/** Whether Proxmox can create something of a content type on a storage. */
export function canStore(storage: { kind?: string; content: string[] }, content: string): boolean {
  return allowsContent(storage.content, content) && !READ_ONLY.includes(storage.kind ?? '');
}

/** `zfs` is ZFS over iSCSI. */
const ZFS = ['zfspool', 'zfs'];

/** Whether a disk takes its whole size at once. On other storages, it may need space only for what is written. */
export function reservesDisks({ kind, sparse }: Pick<SiteStorage, 'kind' | 'sparse'>): boolean {
  return kind === 'lvm' || (ZFS.includes(kind) && !sparse);
}

/** A thin disk frees only what was written to it, and the waiting writes of the other VMs take that first. */
export function isStorageFull(storage: SiteStorage): boolean {
  return storage.available && !reservesDisks(storage) && (storage.free ?? GIB) < GIB;
}

/** The number of requests depends only on the number of hosts, not of guests. */
export async function readSite(api: Reader): Promise<ProxmoxSite> {
  // Reading mappings needs the privilege Mapping.Audit, which a token may not have.
  const mappingsOf = (kind: MappingKind) => readMappedHosts(api, kind).catch(() => undefined);
  const [rows, status, mappings, usbMappings, directoryMappings, idRules] = await Promise.all([
    readPath<ResourceRow[]>(api, '/cluster/resources'),
    readPath<{ type: string; quorate?: number }[]>(api, '/cluster/status'),
    mappingsOf('pci'),
    mappingsOf('usb'),
    mappingsOf('dir'),
    readIdRules(api),
  ]);
  const byKind = { pci: mappings, usb: usbMappings, dir: directoryMappings };
  const kindsOn = (host: string): MappingKind[] =>
    (['pci', 'usb', 'dir'] as const).filter((kind) => [...(byKind[kind]?.values() ?? [])].flat().includes(host));
  const hosts = await Promise.all(
    rows.filter(({ type }) => type === 'node').map((row) => readHost(api, row, kindsOn(row.node))),
  );
  const hasDied = ({ type, node, status }: ResourceRow): boolean =>
    type === 'node' && status !== 'offline' && hosts.some(({ name, online }) => name === node && !online);
  const current = rows.map((row) => (hasDied(row) ? { ...row, status: 'offline' } : row));
  const guests = (await readGuests(api, current)).map(guestOf);
  const storages = await withSparse(api, rows.filter(({ type }) => type === 'storage').map(storageOf));
  return {
    quorate: status.every(({ type, quorate }) => type !== 'cluster' || quorate === 1),
    hosts: hosts.map((host) => withoutZfsCache(host, { guests, storages })),
    guests,
    storages,
    mappings,
    usbMappings,
    directoryMappings,
    pools: rows.flatMap(({ type, pool }) => (type === 'pool' ? (pool ?? []) : [])),
    ...(idRules && { idRules }),
  };
}

/** Needs fewer privileges than `readSite`. Names and states of guests may be 10 s old. @throws ProxmoxError. */
export async function readInventory(api: Reader): Promise<Inventory> {
  const rows = await readPath<ResourceRow[]>(api, '/nodes');
  const hosts = await Promise.all(rows.map((row) => readHost(api, row, [])));
  const online = hosts.filter((host) => host.online);
  return {
    mappings: await readMappedHosts(api, 'pci'),
    guests: (await readPath<ProxmoxRow[]>(api, '/cluster/resources?type=vm')).map(guestOf),
    hosts,
    storages: (await Promise.all(online.map(({ name }) => readEnabledStorages(api, name)))).flat(),
  };
}

/** Only the datacenter's list has that option. Without an answer, Proxmox's default applies: it is off. */
async function withSparse(api: Reader, storages: SiteStorage[]): Promise<SiteStorage[]> {
  if (!storages.some(({ kind }) => ZFS.includes(kind))) return storages;
  const entries = await readStorageEntries(api).catch(onError([ProxmoxError], () => []));
  const sparse = entries.filter((entry) => Number(entry.sparse) === 1).map(({ storage }) => storage);
  return storages.map((one) => (sparse.includes(one.name) ? { ...one, sparse: true } : one));
}

async function readEnabledStorages(api: Reader, host: string): Promise<SiteStorage[]> {
  const rows = await readStorages(api, host, { onlyEnabled: true });
  return rows.map(({ storage, type, shared, active, content = '' }) => ({
    name: storage,
    host,
    kind: type,
    shared: shared === 1,
    available: active === 1,
    content: content.split(','),
  }));
}

async function readMappedHosts(api: Reader, kind: MappingKind): Promise<Map<string, string[]>> {
  return new Map((await readMappings(api, kind)).map(({ id, hosts }) => [id, hosts]));
}

async function readBrokenMappings(api: Reader, host: string, kinds: MappingKind[]): Promise<Record<string, string>> {
  const broken: Record<string, string> = {};
  for (const kind of kinds)
    for (const { id, errors } of await readMappings(api, kind, host))
      if (errors[0] !== undefined) broken[`${kind}/${id}`] = errors[0].replace(/^Invalid configuration: /, '');
  return broken;
}

/** @param mapped the kinds of mappings that have a device on this host. */
async function readHost(
  api: Reader,
  { node, status, maxcpu, maxmem, mem }: ResourceRow,
  mapped: MappingKind[],
): Promise<SiteHost> {
  // For some seconds, Proxmox lists a host that has died as online.
  const unlessDead = (error: unknown): undefined => {
    if (!isHostDown(error)) throw error;
  };
  const path = `/nodes/${node}/network?type=any_bridge`;
  const bridges = status === 'offline' ? undefined : await readPath<Bridge[]>(api, path).catch(unlessDead);
  const online = bridges !== undefined;
  return {
    name: node,
    online,
    ...(online && status !== 'online' && { isStale: true }),
    ...(bridges && { bridges: bridges.map(({ iface }) => iface).sort(), mtus: mtusOf(bridges) }),
    ...(online && mapped.length > 0 && { brokenMappings: await readBrokenMappings(api, node, mapped) }),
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

function guestOf(row: ProxmoxRow): SiteGuest {
  const { vmid, name = '', node, template, status, maxmem = 0, maxdisk, lock, type, pool, tags } = row;
  const ownershipTags = tagsIn(tags).filter(isOwnershipTag);
  return {
    vmid,
    name,
    host: node,
    template: template === 1,
    running: status === 'running',
    memory: maxmem,
    ...(maxdisk !== undefined && { disk: maxdisk }),
    ...(lock !== undefined && { lock }),
    ...(type === 'lxc' && { container: true }),
    ...(pool !== undefined && { pool }),
    ...(ownershipTags.length > 0 && { ownershipTags }),
  };
}

function storageOf(row: ResourceRow): SiteStorage {
  const { storage = '', node, plugintype = '', status, content = '', shared, maxdisk, disk } = row;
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

export function isHostOnline({ hosts }: ProxmoxSite, host: string | undefined): boolean {
  return hosts.some(({ name, online }) => name === host && online);
}

/** The guest that has taken this id from a node. */
export function strangerAt(site: ProxmoxSite | undefined, vmId: number | undefined): SiteGuest | undefined {
  return site?.strangers?.find(({ vmid }) => vmid === vmId);
}
