/** The parts of LINSTOR's REST objects that we read. */

export interface LinstorNode {
  name: string;
  type: string;
  /** Absent if there are none. */
  flags?: string[];
  connection_status: string;
  props?: Record<string, string>;
  net_interfaces?: { name: string; address: string }[];
}

/** A change of an object's properties. */
export interface LinstorProperties {
  override_props?: Record<string, string>;
  delete_props?: string[];
}

export interface LinstorVolume {
  volume_number: number;
  storage_pool_name: string;
  provider_kind: string;
  allocated_size_kib?: number;
  usable_size_kib?: number;
  flags?: string[];
  /** Absent while the satellite is offline. */
  state?: {
    disk_state?: string;
    replication_states?: Record<string, { replication_state: string; done_percentage?: number }>;
  };
  layer_data_list?: { type: string; data?: { allocated_size_kib?: number; usable_size_kib?: number } }[];
}

/** DRBD, STORAGE, LUKS, CACHE and so on. Each layer is on top of its children. */
export interface LinstorLayer {
  type: string;
  children?: LinstorLayer[];
  drbd?: { flags?: string[]; connections?: Record<string, { connected?: boolean; message?: string }> };
}

export interface LinstorResource {
  name: string;
  node_name: string;
  /** Milliseconds since the epoch. */
  create_timestamp?: number;
  flags?: string[];
  props?: Record<string, string>;
  effective_props?: Record<string, { value?: string }>;
  /** Absent while the satellite is offline. */
  state?: { in_use?: boolean };
  /** The topmost layer. */
  layer_object?: LinstorLayer;
  volumes?: LinstorVolume[];
}

export interface LinstorPool {
  storage_pool_name: string;
  node_name: string;
  provider_kind: string;
  /** KiB; absent while the satellite is offline. */
  free_capacity?: number;
  /** KiB; 0 if the volume group does not exist on the disks. */
  total_capacity?: number;
  props?: Record<string, string>;
}

export interface LinstorSnapshot {
  name: string;
  uuid?: string;
  resource_name: string;
  /** These two apply to all its copies. */
  flags?: string[];
  props?: Record<string, string>;
  /** Its copy on each node. */
  snapshots?: { node_name: string; flags?: string[] }[];
}

export interface LinstorGroup {
  name: string;
  /** `replicas_on_same` and `replicas_on_different` have properties of nodes, like a zone, each also as `KEY=VALUE`. */
  select_filter?: {
    place_count?: number;
    storage_pool_list?: string[];
    replicas_on_same?: string[];
    replicas_on_different?: string[];
  };
  props?: Record<string, string>;
}

export interface LinstorDefinition {
  name: string;
  uuid?: string;
  resource_group_name?: string;
  props?: Record<string, string>;
}

/** One entry of LINSTOR's answer to a write. */
export interface LinstorEntry {
  /** Signed 64-bit code: a JavaScript number would lose its low bits. */
  code: bigint;
  severity: 'error' | 'warning' | 'info' | 'success';
  /** The low 16 bits, which say what happened: 300 unknown node, 997 in use, 1020 not evacuating. */
  number: number;
  message: string;
}

/** Low 16 bits of the return codes that we handle. */
export const LINSTOR_CODES = { unknownNode: 300, inUse: 997, notEvacuating: 1020 } as const;
