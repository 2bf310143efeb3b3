import type { Pod } from '../clients/kubernetesObjects.js';
import type { Session } from '../clients/session.js';
import type { ClusterView } from '../cluster/view.js';
import type { NodeTarget, Settings } from '../runtime/contract/contract.js';
import type { FindingDetails, WithWayOut, Finding, WayOut } from '../runtime/findings/finding.js';
import type { BlockerCode } from '../runtime/findings/findingCodes.js';
import { person } from '../runtime/findings/ways.js';
import { sentence } from '../runtime/words.js';
import type { RemainingWork } from '../runtime/time/waiting.js';
import type { Step } from '../step/step.js';
import type { ClusterObjects, Identity } from '../workloads/objects.js';
import type { WithAction } from '../runtime/contract/nodeChange.js';

/** Where data is on its node: in a directory, on a separate device (a volume group, a whole disk), or not known. */
export type DataLocation = Directory | 'device' | 'unknown';

interface Directory {
  path: string;
  /** The kubelet must find or create it. Without this, the container runtime creates it, also on the system disk. */
  needsDirectory?: true;
}

/** A copy of a volume on a node's disks. */
export interface Copy {
  volume: string;
  /** 0 if not known. */
  bytes: number;
  place: DataLocation;
}

/** Data that only this node has, or that may be. */
export interface LastCopy extends Identity {
  /** The object that keeps the data, e.g. `PersistentVolume pvc-1`. */
  object: string;
  /** See `machineOf`. */
  machine: string | undefined;
  /** Why deleting the VM with its disks would destroy it. */
  why: string;
  /** How to save the data. */
  next: WayOut;
  place: DataLocation;
  /** Pods on other nodes can use it over the network. The node cannot be drained while they do. */
  remote?: true;
  /** Its CSI driver, if prox-ops does not know it: `rollout.safeDrivers` accepts that. */
  driver?: string;
  /** Its loss is announced with this text, and does not block: a cache, or what a pod has on every node. */
  dispensable?: string;
  /** What the user must do after an accepted loss. */
  afterLoss?: string;
  /** While the lost volume exists, its system cannot use the node's next disk: accepting the loss is not enough. */
  mustBeDeleted?: true;
  /** It holds many volumes: no pattern accepts its loss, and no message proposes that. */
  wholeSystem?: true;
}

/** How a node leaves. */
export interface Departure extends WithAction {
  /** The node returns with the data on its data disk: see `isKeptFate`. */
  isDiskKept: boolean;
  /** Its next VM gets the disk on another host, although no check counts on that. */
  isDiskReattached?: boolean;
  /** False if it leaves for good. */
  returns: boolean;
  /** Whether data in this place is deleted. */
  deletes: (place: DataLocation) => boolean;
}

/** Nodes that the same run changes before the one that is asked about. */
export type EarlierDepartures = ReadonlyMap<string, Departure>;

/** What the user should know before a node leaves. */
export interface Notice extends Omit<StorageObstacle, 'temporary'> {
  /** The rollout cannot end without the user. It begins only if `rollout.expendableVolumes` has these names. */
  consent?: string[];
}

/** Why a node may not be away now, although no data would be lost. */
export type StorageObstacle = FindingDetails & {
  /** See `Finding`. */
  code: BlockerCode;
} & (
    | (WithWayOut & { temporary?: undefined })
    /** It ends without help, for example a rebuild: the node may leave after that. The wait shows `found`. */
    | { temporary: true }
  );

/** A setting of a storage system that is changed while a node is away, so that its data is not copied to other nodes. */
export interface Setting {
  /** Name of the storage system. */
  system: string;
  object: string;
  key: string;
  /** The value while the node is away. */
  away: string;
}

/** A setting that prox-ops has changed, with its value before; null if it was not set. */
export interface HeldSetting extends Setting {
  was: string | null;
}

/** A copy that is not complete yet. */
export interface Rebuild {
  copy: string;
  /** What it waits for, or its progress. */
  state: string;
  /** Bytes that are left to copy; 0 if not known. */
  bytes: number;
}

/** What the others do while the node is away. */
export interface Absence {
  /** Other nodes that are out of service: their copies do not count. */
  others: readonly string[];
  /** The node is drained: nothing may use its copies any more. */
  drained: boolean;
}

/** The node that leaves next, and what is expected to be missing. */
export interface NextAbsence {
  node: string;
  /** Other nodes that may be offline. */
  excused: readonly string[];
  /** Those of them that are in its batch: their copies may be offline, too. */
  away?: readonly string[];
  /** Its copies return with it. */
  kept: boolean;
  /** This rollout has already moved or disconnected its copies. */
  begun: boolean;
}

/** Replicas that an evacuation of one node moves. */
export interface ReplicasToMove {
  count: number;
  bytes: number;
}

/** How a system moves its copies to other nodes before a VM is deleted with its disks. */
export interface Evacuation {
  replicas: (node: string, settings: Settings) => ReplicasToMove;
  /**
   * What the evacuation step would meet.
   * @param kept the node's copies stay on its data disk. @param earlier nodes that the same run evacuates first.
   * @param removed which of them and this node do not return, unless a new node joins before.
   */
  findings: (
    node: string,
    settings: Settings,
    kept: boolean,
    earlier?: readonly string[],
    removed?: readonly string[],
  ) => Finding[];
  /** Bytes that a node can still take. */
  freeBytes?: (node: string) => number;
  /** What must still be moved before the VM is deleted. */
  left: (node: string, settings: Settings) => string[];
}

/** Why nodes may not be away at the same time; undefined if they may. `kept`: their copies stay on their data disks. */
export interface BatchRules {
  alone: (node: string, kept: boolean, settings: Settings) => string | undefined;
  conflict: (nodes: string[], kept: string[], settings: Settings) => string | undefined;
}

/** Why a storage system's PodDisruptionBudget refuses the eviction of one of its `guardedPods`. */
export interface DrainHold {
  /** A clause that names the system, for the wait and for its timeout: `Longhorn is moving the replica of data/db: 40 %`. */
  reason: string;
  /** Its keys must stay the same while the work advances. */
  left: RemainingWork;
  /** The system copies data, and then allows the eviction. The drain waits for that as long as for any other storage. */
  isCopying: boolean;
  /** What to do if the drain times out, as a clause in the imperative. */
  fix: string;
}

/** The complete copies of one volume. */
export interface VolumeCopies extends Identity {
  /** The object that keeps the data, e.g. `PersistentVolume pvc-1`. */
  object: string;
  copies: { node: string; place: DataLocation }[];
  /** The nodes on which a copy that is deleted may be recreated. Absent: it is not recreated. */
  rebuiltOn?: string[];
  /** How many copies it should have. One above that number is deleted, and not moved. */
  wanted?: number;
  /** Of one copy. */
  bytes?: number;
  /** Each piece of its data is only on so many of these nodes, as in Ceph. Absent: on all of them. */
  copiesPerPiece?: number;
}

/** Daemons that are bound to their nodes, and without whose majority all volumes of a system stop. */
export interface Quorum {
  /** Like `Ceph cluster rook-ceph/rook-ceph`. */
  object: string;
  /** What one of them is called. */
  member: string;
  /** The node of each one. */
  nodes: string[];
}

/** One storage system as it is now. All answers are about one node. Pure, because a plan asks about many nodes. */
export interface StorageSystem {
  name: string;
  evacuation?: Evacuation;
  /** Absent: a node that keeps copies on its data disk leaves alone. */
  batches?: BatchRules;
  /** Why its other answers cannot be trusted: Kubernetes shows data that it does not list. */
  doubts?: (node: Pick<NodeTarget, 'name' | 'satellite'>, settings: Settings) => Finding[];
  /** What is broken in it, so that no node may leave. */
  faults?: (next: NextAbsence) => Finding[];
  copies: (node: string) => Copy[];
  /** The directories of the nodes that it is configured to use. It judges what its own pods keep in them. */
  directories?: () => string[];
  /** Where each volume has its complete copies. Absent: the system does not replicate, or does not show where. */
  volumes?: () => VolumeCopies[];
  quorums?: () => Quorum[];
  /** Asked while the eviction of a pod is refused. Undefined for another system's pod, or if it sees no reason. */
  drainHold?: (pod: Pod) => DrainHold | undefined;
  /** @param departure how this node leaves, if that is known. It may change what the system does during the drain. */
  lastCopies: (node: string, away: readonly string[], earlier?: EarlierDepartures, departure?: Departure) => LastCopy[];
  /** Why the change of a node that is in service could not end, whatever happens to its disks. */
  refusals?: (node: string, departure: Departure) => StorageObstacle[];
  notices?: (node: string, departure: Departure) => Notice[];
  /** About the whole system. */
  warnings?: Notice[];
  /** May the node be away for some minutes, with its data disk kept? Yes if there are no obstacles. */
  obstacles?: (node: string, absence: Absence) => StorageObstacle[];
  /**
   * What to change before the node leaves. Restored when its copies are complete again. @param kept whether its copies
   * return with it.
   */
  settings?: (node: string, kept: boolean, departure: Departure) => Setting[];
  /** After the node's return: copies that are not complete yet. @param gone nodes that get their new VM only afterwards. */
  rebuilds?: (node: string, gone?: readonly string[]) => Rebuild[];
  /** How much it must still copy, on all nodes: a copy may wait for others. */
  left?: () => RemainingWork;
}

/** Reads and writes the settings of one storage system. */
export interface SettingStore {
  /** The system may set a value back when one of its pods starts. */
  restoresItself?: true;
  /** The present value; null if there is none, undefined if its object does not exist. */
  readSetting: (session: StorageSession, setting: Setting) => Promise<string | null | undefined>;
  writeSetting: (session: StorageSession, setting: Setting, value: string | null) => Promise<void>;
}

export type StorageSession = Pick<Session, 'kubernetes' | 'linstor'>;

/** Who reads. That decides how a system's own API is asked, like LINSTOR's controller. Kubernetes is always asked. */
export type ApiUse =
  /** It is not asked, so such a system is left out. */
  | { by: 'no one' }
  /** It is asked once, even if its guard is off. Without an answer, the read fails. */
  | { by: 'diagnosis' }
  /** It is asked once. Without an answer, the system is left out, because the plan reports that. */
  | { by: 'plan'; settings: GuardSettings }
  /** The step waits for an answer. `patience` is in seconds; by default, the system's setting. */
  | { by: 'step'; step: Step; patience?: number | undefined };

/** The settings that switch the guard of a system off. */
export type GuardSettings = Pick<Settings, 'linstorGuardEnabled'>;

/** Where a system is read from. */
export interface StorageSource {
  view: ClusterView;
  apiUse: ApiUse;
}

/**
 * Reads what only one kind of storage needs, and changes nothing.
 * @param idle see `readIdlePods`. @returns undefined if it is not in use.
 * @throws when the API does not answer: unknown counts as unsafe.
 */
export type StorageReader = (
  source: StorageSource,
  cluster: ClusterObjects,
  idle: readonly Pod[],
) => StorageSystem | Promise<StorageSystem | undefined>;

export const BACK_UP = 'back it up, or move it to storage that other nodes have a copy of';

/** The way out of a last copy. @param clauses in the imperative. */
export function toSave(...clauses: string[]): WayOut {
  return person(sentence(clauses.join('; ')));
}
