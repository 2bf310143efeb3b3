import { optionParts } from './options.js';

/** The client, or the writer of a step. */
export type Reader = { get<T>(path: string): Promise<T> } | { call<T>(method: string, path: string): Promise<T> };

/** Sends one GET request, like each function below. @param path below /api2/json. @throws ProxmoxError. */
export function readPath<T>(api: Reader, path: string): Promise<T> {
  return 'get' in api ? api.get<T>(path) : api.call<T>('GET', path);
}

/** A VM as prox-ops describes it, or a guest as Proxmox lists it. */
export type GuestPlace = { host: string; vmId: number } | { node: string; vmid: number; type: string };

export function guestPath(guest: GuestPlace): string {
  return 'vmId' in guest
    ? `/nodes/${guest.host}/qemu/${guest.vmId}`
    : `/nodes/${guest.node}/${guest.type}/${guest.vmid}`;
}

/** A task that has ended. Its times are seconds since the epoch. */
interface TaskRow {
  type: string;
  /** `OK`, `WARNINGS: 1`, or its error. */
  status?: string;
  starttime: number;
  endtime?: number;
}

/** The tasks for a VM's id, the newest first. Those of other users need Sys.Audit. */
export function readTaskRows(api: Reader, guest: GuestPlace, most: number): Promise<TaskRow[]> {
  const [host, vmId] = 'vmId' in guest ? [guest.host, guest.vmId] : [guest.node, guest.vmid];
  return readPath(api, `/nodes/${host}/tasks?vmid=${vmId}&limit=${most}`);
}

export function hasSucceeded({ status = '' }: TaskRow): boolean {
  return /^(OK|WARNINGS)/.test(status);
}

/** The types of those that have succeeded. */
export async function readTasks(api: Reader, guest: GuestPlace, most: number): Promise<string[]> {
  return (await readTaskRows(api, guest, most)).filter(hasSucceeded).map(({ type }) => type);
}

/** The options of a guest. An option with the default value is absent. */
export interface GuestConfig extends Record<string, unknown> {
  name?: string;
  /** The name of a container. */
  hostname?: string;
  description?: string;
  tags?: string;
  lock?: string;
  template?: number;
  protection?: number;
  cores?: number;
  sockets?: number;
  /** MiB. A VM has it as text, which may have parts: `current=4096`. */
  memory?: string | number;
  vmgenid?: string;
}

/** @param snapshot the name of a snapshot, to get the options that the guest had then. */
export function readConfig(api: Reader, guest: GuestPlace, snapshot?: string): Promise<GuestConfig> {
  return readPath(api, `${guestPath(guest)}${snapshot === undefined ? '' : `/snapshot/${snapshot}`}/config`);
}

/** An option with which a VM runs (`value`), and which it has from its next start on (`pending`). */
interface PendingOption {
  key: string;
  value?: unknown;
  pending?: unknown;
  delete?: number;
}

/** The options whose change waits for the next start. `readConfig` already shows them as changed. */
export async function readPending(api: Reader, guest: GuestPlace): Promise<PendingOption[]> {
  const rows = await readPath<PendingOption[]>(api, `${guestPath(guest)}/pending`);
  return rows.filter((row) => row.pending !== undefined || row.delete);
}

/** `running` or `stopped`. */
export async function readGuestStatus(api: Reader, guest: GuestPlace): Promise<string> {
  return (await readPath<{ status: string }>(api, `${guestPath(guest)}/status/current`)).status;
}

export async function readSnapshots(api: Reader, guest: GuestPlace): Promise<{ name: string; snaptime?: number }[]> {
  const all = await readPath<{ name: string; snaptime?: number }[]>(api, `${guestPath(guest)}/snapshot`);
  // `current` is the guest itself.
  return all.filter(({ name }) => name !== 'current');
}

export async function readSnapshotNames(api: Reader, guest: GuestPlace): Promise<string[]> {
  return (await readSnapshots(api, guest)).map(({ name }) => name);
}

/** A storage as one host sees it. */
export interface StorageRow {
  storage: string;
  type: string;
  shared?: number;
  enabled?: number;
  active?: number;
  /** Free bytes. */
  avail?: number;
  /** For example `images,import`. */
  content?: string;
}

export function readStorages(api: Reader, host: string, { onlyEnabled = false } = {}): Promise<StorageRow[]> {
  return readPath(api, `/nodes/${host}/storage${onlyEnabled ? '?enabled=1' : ''}`);
}

/** A disk image or a file on a storage. */
export interface VolumeRow {
  volid: string;
  vmid?: number;
  size?: number;
  /** LVM storages send it as text. */
  ctime?: number | string;
  /** The base image of a linked clone. */
  parent?: string;
}

/** @param content a content type, like `images` or `import`. */
export function readVolumes(api: Reader, host: string, storage: string, content: string): Promise<VolumeRow[]> {
  return readPath(api, `/nodes/${host}/storage/${storage}/content?content=${content}`);
}

export type MappingKind = 'pci' | 'usb' | 'dir';

/** The list of problems is named `errors` for USB, and `checks` for the other kinds. */
type MappingRow = { id: string; map?: string[] } & Partial<
  Record<'errors' | 'checks', { severity: string; message: string }[]>
>;

export interface DeviceMapping {
  id: string;
  /** The host of each of its devices. */
  hosts: string[];
  /** Why the host that was asked cannot use its device. */
  errors: string[];
}

/** @param host checks whether its devices are still the mapped ones, as it does when it starts a VM. */
export async function readMappings(api: Reader, kind: MappingKind, host?: string): Promise<DeviceMapping[]> {
  const query = host === undefined ? '' : `?check-node=${host}`;
  return (await readPath<MappingRow[]>(api, `/cluster/mapping/${kind}${query}`)).map(
    ({ id, map = [], errors, checks }) => ({
      id,
      hosts: map.flatMap((device) => optionParts(device)['node'] ?? []),
      errors: (errors ?? checks ?? [])
        .filter(({ severity }) => severity === 'error')
        .map(({ message }) => message.trim()),
    }),
  );
}
