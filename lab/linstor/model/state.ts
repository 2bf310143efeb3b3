import { randomUUID } from 'node:crypto';

export const DISKLESS_POOL = 'DfltDisklessStorPool';
export const DEFAULT_GROUP = 'DfltRscGrp';
/** The pool that the Piraeus operator creates on every node, on all its data disks. */
export const NODE_POOL = 'lvm-thick';

export type NodeFlag = 'DELETE' | 'EVICTED' | 'EVACUATE';
/** In the controller's order. */
export const REPLICA_FLAGS = [
  'DELETE',
  'DISKLESS',
  'DRBD_DISKLESS',
  'TIE_BREAKER',
  'INACTIVE',
  'EVICTED',
  'EVACUATE',
  'DRBD_DELETE',
] as const;
export type ReplicaFlag = (typeof REPLICA_FLAGS)[number];
export type Props = Record<string, string>;

export interface NetInterface {
  name: string;
  address: string;
  satellite_port: number;
  satellite_encryption_type: string;
  is_active: boolean;
  uuid: string;
}

export interface StoragePool {
  name: string;
  kind: 'LVM' | 'DISKLESS';
  uuid: string;
  /** In KiB; 0 for diskless pools. */
  capacity: number;
  props: Props;
}

export interface LinstorNode {
  name: string;
  uuid: string;
  flags: Set<NodeFlag>;
  props: Props;
  interfaces: NetInterface[];
  online: boolean;
  /** In milliseconds since the epoch. */
  offlineSince: number;
  pools: Map<string, StoragePool>;
  /** Size of all data disks, in KiB. */
  dataKib: number;
  /** New disks have none. */
  hasVolumeGroup: boolean;
  /** The disks that the satellite last found, by their first VM generation. Other disks are empty. */
  disks?: number;
}

export interface SelectFilter {
  place_count?: number;
  additional_place_count?: number;
  node_name_list?: string[];
  storage_pool?: string;
  storage_pool_list?: string[];
  not_place_with_rsc?: string[];
  replicas_on_same?: string[];
  replicas_on_different?: string[];
  layer_stack?: string[];
}

export interface ResourceGroup {
  name: string;
  uuid: string;
  description?: string;
  props: Props;
  filter: SelectFilter;
  volumeGroups: { number: number; uuid: string }[];
}

export interface VolumeDefinition {
  number: number;
  /** In KiB. */
  size: number;
  minor: number;
  uuid: string;
}

export interface Definition {
  name: string;
  uuid: string;
  group: ResourceGroup;
  props: Props;
  /** False if the resource has only the STORAGE layer: it is not replicated. */
  drbd: boolean;
  port: number;
  volumes: VolumeDefinition[];
  /** When a workload last had it open for writing, in milliseconds since the epoch; 0 for never. */
  lastWrite: number;
  /** By node key. */
  replicas: Map<string, Replica>;
}

/** A running synchronisation. */
export interface Sync {
  source: Replica;
  /** Start time in milliseconds since the epoch; absent while the sync is stuck. */
  from?: number;
}

export interface Replica {
  node: LinstorNode;
  definition: Definition;
  uuid: string;
  volumeUuids: Map<number, string>;
  flags: Set<ReplicaFlag>;
  props: Props;
  pool: StoragePool;
  createdAt: number;
  nodeId: number;
  /** Flags of the DRBD layer. They are outdated at times: a replica that got a disk is still DISKLESS here. */
  layerFlags: ('DISKLESS' | 'INITIALIZED' | 'CLIENT')[];
  /** Outdated: complete, but old. It becomes Inconsistent when its sync starts. */
  disk: 'UpToDate' | 'Outdated' | 'Inconsistent' | 'Diskless';
  /** KiB that must still sync, as of `sync.from`, and the total of this sync. */
  missing: number;
  total: number;
  sync?: Sync;
  /** A workload has it open. */
  primary: boolean;
  /** The fault resource-faulty keeps it Inconsistent and disconnected. */
  broken: boolean;
  /** The controller has created it, and has not updated its satellite. */
  untold?: boolean;
  /** Deleted peers that the satellite still reports. */
  stalePeers: Set<string>;
}

/** Deletes the old replica once the new one is UpToDate and the old one is not in use. It cannot be cancelled. */
export interface Migration {
  from: Replica;
  to: Replica;
}

/** LINSTOR's names are case-insensitive: it stores them as written and compares them in upper case. */
export function keyOf(name: string): string {
  return name.toUpperCase();
}

/** The controller's database and the state of its satellites. */
export class Cluster {
  readonly nodes = new Map<string, LinstorNode>();
  readonly groups = new Map<string, ResourceGroup>();
  readonly definitions = new Map<string, Definition>();
  readonly props: Props = {
    'Cluster/LocalID': randomUUID(),
    // The default of LINSTOR 1.33.3 is True. Piraeus clusters disable it, and so does the lab.
    'DrbdOptions/AutoEvictAllowEviction': 'False',
    'DrbdOptions/Resource/on-no-quorum': 'io-error',
    'DrbdOptions/auto-add-quorum-tiebreaker': 'True',
    'DrbdOptions/auto-diskful-allow-cleanup': 'True',
    'DrbdOptions/auto-resync-after-disable': 'true',
    'DrbdOptions/auto-verify-algo-allowed-list': 'crct10dif;crc32c;sha384;sha512;sha256;sha1;md5;windrbd',
  };
  migrations: Migration[] = [];
  private nextMinor = 1000;

  constructor() {
    const filter = { place_count: 2 };
    const group = { name: DEFAULT_GROUP, uuid: randomUUID(), props: {}, filter, volumeGroups: [] };
    this.groups.set(keyOf(DEFAULT_GROUP), group);
  }

  node(name: string): LinstorNode | undefined {
    return this.nodes.get(keyOf(name));
  }

  group(name: string): ResourceGroup | undefined {
    return this.groups.get(keyOf(name));
  }

  definition(name: string): Definition | undefined {
    return this.definitions.get(keyOf(name));
  }

  replica(resource: string, node: string): Replica | undefined {
    return this.definition(resource)?.replicas.get(keyOf(node));
  }

  /** All replicas by resource, then by node name. */
  replicas(): Replica[] {
    return sorted(this.definitions).flatMap((definition) => sorted(definition.replicas));
  }

  replicasOn(node: LinstorNode): Replica[] {
    return this.replicas().filter((replica) => replica.node === node);
  }

  takeMinor(): number {
    return this.nextMinor++;
  }

  /** The lowest TCP port from 7000 that no other DRBD resource uses. A resource has the same port on all nodes. */
  freePort(): number {
    const drbd = [...this.definitions.values()].filter((definition) => definition.drbd);
    const taken = new Set(drbd.map((definition) => definition.port));
    let port = 7000;
    while (taken.has(port)) port += 1;
    return port;
  }

  /** A definition's property, otherwise its group's, otherwise the controller's. */
  propertyOf(definition: Definition, key: string): string | undefined {
    return definition.props[key] ?? definition.group.props[key] ?? this.props[key];
  }
}

export function sorted<T>(map: Map<string, T>): T[] {
  return [...map.keys()].sort().map((key) => map.get(key)!);
}

/** In the controller's order. */
export function flagsOf(replica: Replica): ReplicaFlag[] {
  return REPLICA_FLAGS.filter((flag) => replica.flags.has(flag));
}

export function isDiskless(replica: Replica): boolean {
  return replica.flags.has('DISKLESS');
}

/** Size of all volumes, in KiB. */
export function sizeOf(definition: Definition): number {
  return definition.volumes.reduce((sum, volume) => sum + volume.size, 0);
}
