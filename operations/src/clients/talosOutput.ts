import { busOf, serialOf } from './diskSlots.js';
import { named } from '../runtime/words.js';

/** Parsers for the output of talosctl. For etcd, it has no JSON output, only tables. */

export interface MachineStatus {
  /** booting, installing, maintenance, running, rebooting, shutting down, resetting, upgrading, unknown */
  stage: string;
  ready: boolean;
  /** Why it is not ready. */
  unmet: string[];
}

export interface Extension {
  name: string;
  version: string;
}

export interface EtcdMember {
  /** 16 hexadecimal digits, which do not fit in a JavaScript number. */
  id: string;
  /** Empty if the member was added but never started. */
  hostname: string;
  peerUrls: string[];
  learner: boolean;
}

export interface EtcdStatus {
  id: string;
  leader: string;
  raftIndex: number;
  raftAppliedIndex: number;
  /** It rises with each election. */
  raftTerm: number;
  learner: boolean;
  errors: string;
  /** Minor versions, like `3.6`: of the member's program, and of its data. etcd 3.5 does not report the second. */
  version?: string;
  storageVersion?: string;
  /** Bytes of its database, and of those in use. talosctl rounds both to two or three digits. */
  size?: number;
  used?: number;
}

/** A network interface, physical or not. */
export interface Link {
  name: string;
  /** ether, loopback ... */
  type: string;
  /** In lower case. */
  mac: string;
  up: boolean;
}

export interface LinkAddress {
  link: string;
  /** In CIDR notation. */
  address: string;
}

/** A machine in the cluster's discovery service. */
export interface DiscoveredMember {
  hostname: string;
  addresses: string[];
  machineType: string;
}

/** The clocks of a machine and of its time server, in milliseconds since the epoch. */
export interface ClockReading {
  server: string;
  machine: number;
  reference: number;
}

/** A volume that Talos manages. */
export interface TalosVolume {
  /** EPHEMERAL, or u-NAME for a user volume. */
  id: string;
  /** waiting, ready, failed ... */
  phase: string;
  /** The disk that it is on, e.g. /dev/sdb; empty for a directory. */
  disk: string;
  /** Why Talos could not prepare it. */
  error?: string;
  /** A user volume that is ready, but that Talos has not mounted. */
  unmounted?: true;
  /** xfs, ext4 ... */
  filesystem?: string;
  /** Of an encrypted volume, as it was when Talos opened it. */
  encryption?: {
    /** Kinds of its keys: kms, nodeID, static, tpm. */
    keys: string[];
    /** The slot of the key that opened it. Talos reports it from 1.12 on. */
    slot?: number;
    /** The key that opened it needs a secret on the system disk. */
    lockedToState: boolean;
    /** Talos' messages about keys that it could not write to the volume. */
    unwritten: string[];
  };
}

/** The output of talosctl does not have the expected format. */
export class UnexpectedOutput extends Error {
  override readonly name = 'UnexpectedOutput';
}

/** `get -o json` prints several indented objects instead of an array. */
export function parseObjects<T>(text: string): T[] {
  const objects = text.split(/^(?=\{)/m).filter((part) => part.trim() !== '');
  return objects.map((part) => {
    try {
      return JSON.parse(part) as T;
    } catch {
      throw new UnexpectedOutput(`talosctl printed text that is not JSON: ${JSON.stringify(part.slice(0, 80))}`);
    }
  });
}

/** The `spec` of each object. */
export function parseSpecs<T>(text: string): T[] {
  return parseObjects<{ spec: T }>(text).map(({ spec }) => spec);
}

export function parseMachineStatus(text: string): MachineStatus | undefined {
  type Spec = { stage?: string; status?: { ready?: boolean; unmetConditions?: { name: string; reason: string }[] } };
  const { stage, status } = parseSpecs<Spec>(text)[0] ?? {};
  if (stage === undefined) return undefined;
  const unmet = (status?.unmetConditions ?? []).map(({ name, reason }) => `${name}: ${reason}`);
  return { stage, ready: status?.ready ?? false, unmet };
}

export function parseExtensions(text: string): Extension[] {
  type Shape = { spec?: { metadata?: { name?: string; version?: string } } };
  return parseObjects<Shape>(text).flatMap(({ spec }) => {
    const { name, version } = spec?.metadata ?? {};
    return name === undefined ? [] : [{ name, version: version ?? '' }];
  });
}

interface VolumeSpec {
  phase?: string;
  type?: string;
  location?: string;
  parentLocation?: string;
  errorMessage?: string;
  filesystem?: string;
  encryptionSlot?: number;
  configuredEncryptionKeys?: string[];
  encryptionLockedToState?: boolean;
  encryptionFailedSyncs?: string[];
}

export function parseVolumes(text: string): TalosVolume[] {
  return parseObjects<{ metadata?: { id?: string }; spec?: VolumeSpec }>(text).flatMap(({ metadata, spec = {} }) => {
    if (metadata?.id === undefined) return [];
    const { phase = '', errorMessage: error, filesystem } = spec;
    const { encryptionSlot: slot, configuredEncryptionKeys: keys = [] } = spec;
    const { encryptionLockedToState: lockedToState = false, encryptionFailedSyncs: unwritten = [] } = spec;
    const encryption = { keys, lockedToState, unwritten, ...(slot !== undefined && { slot }) };
    const contents = { ...(filesystem && { filesystem }), ...((keys.length > 0 || lockedToState) && { encryption }) };
    return [{ id: metadata.id, phase, disk: diskOf(spec), ...(error && { error }), ...contents }];
  });
}

/** The ids of the volumes that are mounted. */
export function parseMounts(text: string): string[] {
  return parseObjects<{ metadata?: { id?: string } }>(text).flatMap(({ metadata }) => metadata?.id ?? []);
}

/**
 * On SCSI, volumes of pods are disks, too, and Talos reports neither `serial` nor `wwid` (talos#12073). The link of the data
 * disk has its serial number or, in newer Proxmox releases, its slot. With another serial number, its LUN is its slot. The
 * other buses have only data disks and the system disk.
 */
function isDataDisk({ metadata, spec }: Disk, slot: number): boolean {
  const has = (link: string): boolean => spec?.symlinks?.some((one) => new RegExp(link).test(one)) === true;
  if (busOf(slot) === 'virtio') return metadata?.id?.startsWith('vd') === true;
  if (busOf(slot) === 'sata') return has('/ata-QEMU_HARDDISK_');
  const byId = '/scsi-0QEMU_QEMU_HARDDISK_';
  return has(`${byId}(${serialOf(slot)}|drive-scsi${slot})$`) || (has(byId) && has(`-scsi-0:0:0:${slot}$`));
}

/**
 * UUIDs of everything on the data disk that has one: the partition table, file systems, LVM physical volumes. Talos
 * reports the UUID of the latter as their label. Swap is left out, because it gets a new UUID at each boot.
 */
export function parseDataDisk(disks: string, discovered: string, slots: readonly number[] = [1]): string[] {
  const volumes = parseObjects<Discovered>(discovered);
  const system = volumes.find(({ spec }) => spec?.partition_label === 'STATE')?.spec?.parent;
  const own = parseObjects<Disk>(disks)
    .filter((disk) => disk.metadata?.id !== system && slots.some((slot) => isDataDisk(disk, slot)))
    .map(({ metadata }) => metadata?.id);
  return volumes
    .filter(({ metadata, spec }) => own.includes(spec?.parent || metadata?.id) && spec?.name !== 'swap')
    .flatMap(({ spec }) => spec?.uuid || spec?.label || []);
}

interface Disk {
  metadata?: { id?: string };
  spec?: { symlinks?: string[] };
}

interface Discovered {
  metadata?: { id?: string };
  spec?: { name?: string; uuid?: string; label?: string; parent?: string; partition_label?: string };
}

/** Loop devices that hold an LVM volume group or a ZFS pool. Their data is in a file, and Talos does not say where. */
export function parseLoopPools(discovered: string): string[] {
  return parseObjects<Discovered>(discovered)
    .filter(({ metadata, spec }) => metadata?.id?.startsWith('loop') && ['lvm2-pv', 'zfs'].includes(spec?.name ?? ''))
    .map(({ metadata }) => `/dev/${metadata?.id ?? ''}`);
}

/** A partition has a parent. A whole disk has none. A directory is on no disk that Talos names. */
function diskOf({ type, location = '', parentLocation = '' }: VolumeSpec): string {
  return type === 'disk' ? location : parentLocation;
}

/** The spec is a YAML string. In older Talos releases, it was an object. Without an id, the stored one comes first. */
export function parseMachineConfiguration(text: string, id?: string): string | undefined {
  const objects = parseObjects<{ metadata?: { id?: string }; spec?: unknown }>(text);
  const named = objects.find(({ metadata }) => metadata?.id === (id ?? 'persistent'));
  const object = id === undefined ? (named ?? objects.at(-1)) : named;
  if (typeof object?.spec === 'string') return object.spec;
  // JSON is valid YAML.
  return object?.spec === undefined ? undefined : JSON.stringify(object.spec);
}

export function parseLinkAddresses(text: string): LinkAddress[] {
  return parseObjects<{ spec?: { address?: string; linkName?: string } }>(text).flatMap(({ spec }) =>
    spec?.address === undefined ? [] : [{ address: spec.address, link: spec.linkName ?? '' }],
  );
}

export function parseLinks(text: string): Link[] {
  type Spec = { type?: string; hardwareAddr?: string; permanentAddr?: string; linkState?: boolean };
  return parseObjects<{ metadata?: { id?: string }; spec?: Spec }>(text).map(({ metadata, spec }) => ({
    name: metadata?.id ?? '',
    type: spec?.type ?? '',
    mac: (spec?.permanentAddr || spec?.hardwareAddr || '').toLowerCase(),
    up: spec?.linkState === true,
  }));
}

export function parseDiscovered(text: string): DiscoveredMember[] {
  type Spec = { hostname?: string; addresses?: string[]; machineType?: string };
  return parseObjects<{ spec?: Spec }>(text).map(({ spec }) => ({
    hostname: spec?.hostname ?? '',
    addresses: spec?.addresses ?? [],
    machineType: spec?.machineType ?? '',
  }));
}

/** Times have Go's format: 2026-11-21 21:17:00.123456789 +0000 UTC. */
export function parseClock(text: string): ClockReading | undefined {
  const [row] = parseTable(text, ['NTP-SERVER', 'NODE-TIME', 'NTP-SERVER-TIME']);
  if (!row) return undefined;
  const [machine, reference] = [row['NODE-TIME'], row['NTP-SERVER-TIME']].map(goTime);
  if (machine === undefined || reference === undefined)
    throw new UnexpectedOutput(`talosctl printed times that cannot be read: ${JSON.stringify(row)}`);
  return { server: row['NTP-SERVER'] ?? '', machine, reference };
}

function goTime(text = ''): number | undefined {
  const [, day = '', time = '', fraction = ''] = /^(\S+) (\d\d:\d\d:\d\d)(\.\d{1,3})?\d* \+0000 UTC/.exec(text) ?? [];
  const at = Date.parse(`${day}T${time}${fraction}Z`);
  return Number.isNaN(at) ? undefined : at;
}

/** The last line of `usage` is the directory itself: `[NODE] SIZE .` */
export function parseUsage(text: string): number | undefined {
  const size = /(?:^|\s)(\d+) +\S+\s*$/.exec(text)?.[1];
  return size === undefined ? undefined : Number(size);
}

export function parseTalosVersion(text: string): string | undefined {
  type Shape = { version?: { tag?: string } };
  return parseObjects<Shape>(text)[0]?.version?.tag;
}

export function parseMembers(text: string): EtcdMember[] {
  return parseTable(text, ['ID', 'HOSTNAME', 'PEER URLS', 'LEARNER']).map((row) => ({
    id: row['ID'] ?? '',
    hostname: row['HOSTNAME'] ?? '',
    peerUrls: (row['PEER URLS'] ?? '').split(',').filter((url) => url !== ''),
    learner: row['LEARNER'] === 'true',
  }));
}

/**
 * `service NAME` prints one field per line, and the events with the newest first: `EVENTS [Failed]: Failed to run pre
 * stage: ... (3s ago)`.
 */
export function parseService(text: string): string | undefined {
  const field = (name: string): string | undefined => new RegExp(`^${name} +(.*)$`, 'm').exec(text)?.[1]?.trim();
  const state = field('STATE');
  const event = /^\[\w+\]: (.*?)(?: \([^()]* ago\))?$/.exec(field('EVENTS') ?? '')?.[1];
  return state === undefined ? undefined : [state, ...(event ? [event] : [])].join(': ');
}

export function parseEtcdStatus(text: string): EtcdStatus | undefined {
  const columns = ['MEMBER', 'LEADER', 'RAFT INDEX', 'RAFT TERM', 'RAFT APPLIED INDEX', 'LEARNER', 'ERRORS'];
  const [row] = parseTable(text, columns);
  if (!row) return undefined;
  const [version, storageVersion] = ['PROTOCOL', 'STORAGE'].map((column) => /^\d+\.\d+/.exec(row[column] ?? '')?.[0]);
  const [size, used] = ['DB SIZE', 'IN USE'].map((column) => decimalBytes(row[column]));
  return {
    id: row['MEMBER'] ?? '',
    leader: row['LEADER'] ?? '',
    raftIndex: Number(row['RAFT INDEX']),
    raftAppliedIndex: Number(row['RAFT APPLIED INDEX']),
    raftTerm: Number(row['RAFT TERM']),
    learner: row['LEARNER'] === 'true',
    errors: row['ERRORS'] ?? '',
    ...(version !== undefined && { version }),
    ...(storageVersion !== undefined && { storageVersion }),
    ...(size !== undefined && used !== undefined && { size, used }),
  };
}

/** `210 MB (9.78%)` */
function decimalBytes(text = ''): number | undefined {
  const [, count, unit = ''] = /^([\d.]+) ([kMGT]?)B\b/.exec(text) ?? [];
  return count === undefined ? undefined : Number(count) * 1000 ** ['', 'k', 'M', 'G', 'T'].indexOf(unit);
}

/**
 * Parses a table with aligned columns. The positions of the headings separate the cells, because a cell may be empty or
 * contain spaces. @throws UnexpectedOutput if a heading is missing.
 */
function parseTable(text: string, expected: string[]): Record<string, string>[] {
  const [header = '', ...lines] = text.split('\n').filter((line) => line.trim() !== '');
  const headings = [...header.matchAll(/\S+(?: \S+)*/g)].map((match) => ({ name: match[0], at: match.index }));
  const missing = expected.filter((name) => !headings.some((heading) => heading.name === name));
  if (missing.length > 0) {
    throw new UnexpectedOutput(`talosctl printed a table without ${named(missing)}: ${JSON.stringify(header)}`);
  }
  return lines.map((line) =>
    Object.fromEntries(headings.map(({ name, at }, index) => [name, line.slice(at, headings[index + 1]?.at).trim()])),
  );
}
