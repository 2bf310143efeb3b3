import type { V1Taint } from '@kubernetes/client-node';
import type { Baseline, ClusterBaseline } from '../cluster/baseline.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import type { Lease } from '../clients/kubernetesObjects.js';
import type { Memberships } from '../clients/proxmox/memberships.js';
import { LEASE_NAME } from '../clients/permissions.js';
import type { Holder } from '../runtime/processes/processes.js';
import type { HeldSetting } from '../storage/backend.js';
import type { SeenDisk } from '../storage/dataDisk.js';
import type { EarlierNode } from '../workloads/earlierNodes.js';
import type { ServedByNode } from '../workloads/served.js';
import { baselineOfNodes, LEASE, migrateLease } from '../migrations/lease.js';
import { orUndefined } from '../runtime/errors.js';

/** Longhorn's disks that are deleted with the VM of their node. */
interface DeletedDisks {
  /** The machine that had them: Talos creates this id on the system disk. */
  machineId: string;
  uuids: string[];
}

/** A holder that does not renew for this long counts as gone, measured by the observer's clock. */
export const LEASE_SECONDS = 30;

/** A node that prox-ops is working on, and what is needed to restore it. */
export interface NodeInProgress {
  node: string;
  /** SMBIOS UUID of its VM, for the operator only: the steps ask Proxmox. */
  vm: string;
  /** The last step that was started. */
  step: string;
  /** Whether LINSTOR was asked to evacuate it. Written before the request, to prove later that the flag is ours. */
  evacuated: boolean;
  /** Diskful replicas of each LINSTOR resource before the first change. */
  places: Record<string, number>;
  /** The VM that was evacuated had a data disk for LINSTOR. Its next VM may have none. */
  hadSatellite?: true;
  /** LINSTOR storage pools whose empty entry was deleted. They must exist again before the join is complete. */
  pools?: string[];
  /** Storage systems whose copies on the node stay on its data disk. Absent: not decided, or the disk is not kept. */
  keeps?: string[];
  /** Its data disk, as the machine reported it while it ran. `boot`: until it is shut down. */
  dataDisk?: SeenDisk & { boot?: string };
  /** The generation of its VM that is shut down to leave its data disk behind. If that VM stays, it needs the disk again. */
  leavesDisk?: string;
  /** Settings of storage systems that are changed until the node's copies are complete again. */
  held?: HeldSetting[];
  longhornDisks?: DeletedDisks;
  /** The id of the machine whose data the owner has given up. That consent also holds for the VM that a rollback deletes. */
  givenUpMachine?: string;
  /** Failures from before the replacement, which its health checks ignore. */
  before?: Baseline;
  /** What must be back before the lease is released. */
  served?: ServedByNode;
  /** What a person has set on the Node with this UID. Absent: nothing. */
  manual?: ManualMetadata & { uid: string };
  /** How its pods resolved outside names before the change. */
  namePaths?: NamePath[];
  /** Pool, HA and replication settings of its VM in Proxmox, to restore on its next VM. */
  memberships?: Memberships;
  /** The ids that its VMs had or were to get in this change. See `announceNextId`. */
  vmIds?: number[];
  /** The owner's notes on its VM, encrypted. See `saveNotes`. */
  notes?: string;
  /** Of the only control plane: the boot in which its etcd was saved. Empty once the other nodes have caught up. */
  savedBoot?: string;
  /** The boot in which the installation of a Talos release was begun. The next boot may start that release. */
  installBoot?: string;
  /** Until this time, in milliseconds since the epoch, a machine that does not answer may still be in that next boot. */
  bootsUntil?: number;
  /** What proves after that boot that the machine runs its default boot entry: its release, or its boot id. */
  defaultEntry?: TalosBuild | { boot: string } | undefined;
  /** `roll --replace` has asked for a new VM, and the node has not joined since. No plan would show that. */
  wantsNewVm?: boolean;
  /** The way back from a change of its settings. Written before its machine is changed. */
  undo?: Undo;
  /** What its last step has found wrong with the node itself. Only then may it be rolled back automatically. */
  fault?: string;
  /** What did not work before its change, and so allows no rollback. See `earlierFailures.ts`. */
  failedBefore?: string[];
}

/** What a person has set on a Node. No kubelet and no controller would set it again on a new one. */
export interface ManualMetadata {
  labels: Record<string, string>;
  annotations: Record<string, string>;
  taints: V1Taint[];
  cordoned?: true;
}

export interface TalosBuild {
  talos: string;
  schematic: string;
}

/** Through the cluster's DNS, or through the name servers that the node gives to a new CoreDNS pod. */
export type NamePath = 'cluster' | 'node';

/** What a change of settings does to a node. The state has its previous machine configuration. */
export interface Undo {
  drained?: true;
  /** It gets another machine configuration. */
  configured?: true;
  /** The previous values of the arguments of its VM that change. */
  vm?: Record<string, unknown>;
  /** Its VM is stopped for that. */
  restarts?: true;
  /** One of its disks grows. */
  grown?: true;
}

/** The content of the rollout lease. */
export interface RolloutLease {
  /** `user@host:pid`; empty when the lease is free. */
  holder: string;
  run: string;
  process?: Holder;
  /** Milliseconds since the epoch, by the holder's clock; 0 when never. */
  renewedAt: number;
  seconds: number;
  /** Every node that is out of service. More than one only in a batch. */
  inProgress: NodeInProgress[];
  /** The workers that the run replaces as a batch. Absent: one node at a time. */
  batch?: string[];
  /** The Proxmox host that `host drain` has taken these nodes out of service for. Only `host resume` returns them. */
  host?: string;
  /** What the nodes served that this rollout has changed. It stays while the lease is free. */
  earlier?: EarlierNode[];
  /** It stays while the lease is free, too. */
  baseline?: ClusterBaseline;
  transitions: number;
  acquiredAt: number;
  resourceVersion?: string;
}

const PREFIX = 'prox-ops.io/';

/** Parts of `NodeInProgress` that are annotations with JSON, with the key of the annotation. */
const PARTS = [
  ['prox-ops.io/pools', 'pools'],
  ['prox-ops.io/had-satellite', 'hadSatellite'],
  ['prox-ops.io/keeps', 'keeps'],
  ['prox-ops.io/data-disk', 'dataDisk'],
  ['prox-ops.io/leaves-disk', 'leavesDisk'],
  ['prox-ops.io/held', 'held'],
  ['prox-ops.io/longhorn-disks', 'longhornDisks'],
  ['prox-ops.io/given-up-machine', 'givenUpMachine'],
  ['prox-ops.io/before', 'before'],
  ['prox-ops.io/saved-boot', 'savedBoot'],
  ['prox-ops.io/served', 'served'],
  ['prox-ops.io/manual', 'manual'],
  ['prox-ops.io/name-paths', 'namePaths'],
  ['prox-ops.io/memberships', 'memberships'],
  ['prox-ops.io/vm-ids', 'vmIds'],
  ['prox-ops.io/notes', 'notes'],
  ['prox-ops.io/undo', 'undo'],
  ['prox-ops.io/install-boot', 'installBoot'],
  ['prox-ops.io/boots-until', 'bootsUntil'],
  ['prox-ops.io/default-entry', 'defaultEntry'],
  ['prox-ops.io/wants-new-vm', 'wantsNewVm'],
  ['prox-ops.io/failed-before', 'failedBefore'],
] as const satisfies [string, keyof NodeInProgress][];

/** The record with this node added or updated. */
export function withNode(record: RolloutLease, node: NodeInProgress): RolloutLease {
  const { inProgress } = record;
  const at = inProgress.findIndex((other) => other.node === node.node);
  return { ...record, inProgress: at < 0 ? [...inProgress, node] : inProgress.with(at, node) };
}

/** The record when no node is in progress. */
export function freeRecord(
  { transitions, seconds, resourceVersion, acquiredAt, earlier, baseline }: RolloutLease,
  renewedAt: number,
): RolloutLease {
  return {
    holder: '',
    run: '',
    renewedAt,
    acquiredAt,
    seconds,
    transitions,
    inProgress: [],
    ...(earlier && { earlier }),
    ...(baseline && { baseline }),
    ...(resourceVersion !== undefined && { resourceVersion }),
  };
}

export function leasePath(namespace: string): `/apis/coordination.k8s.io/v1/namespaces/${string}/leases/${string}` {
  return `/apis/coordination.k8s.io/v1/namespaces/${namespace}/leases/${LEASE_NAME}`;
}

/** The rollout lease; undefined before the first rollout. */
export async function readLeaseRecord(
  kubernetes: Pick<Kubernetes, 'get'>,
  namespace: string,
): Promise<RolloutLease | undefined> {
  const lease = await kubernetes.get<Lease>(leasePath(namespace));
  return lease && fromLease(lease);
}

/** @throws NewerFormat */
export function fromLease({ spec = {}, metadata }: Lease): RolloutLease {
  const { annotations = {} } = metadata;
  const process = parse<Holder>(annotations['prox-ops.io/process']);
  const first = firstNode(annotations);
  const others = parse<NodeInProgress[]>(annotations['prox-ops.io/mates']) ?? [];
  const batch = parse<string[]>(annotations['prox-ops.io/batch']);
  const host = annotations['prox-ops.io/host'];
  const earlier = parse<EarlierNode[]>(annotations['prox-ops.io/earlier']);
  const inProgress = migrateLease(first ? [first, ...others] : [], annotations['prox-ops.io/version']);
  const baseline = parse<ClusterBaseline>(annotations['prox-ops.io/baseline']) ?? baselineOfNodes(inProgress);
  return {
    holder: spec.holderIdentity ?? '',
    run: annotations['prox-ops.io/run'] ?? '',
    renewedAt: spec.renewTime === undefined ? 0 : Date.parse(spec.renewTime),
    acquiredAt: spec.acquireTime === undefined ? 0 : Date.parse(spec.acquireTime),
    seconds: spec.leaseDurationSeconds ?? LEASE_SECONDS,
    transitions: spec.leaseTransitions ?? 0,
    ...(process && { process }),
    inProgress,
    ...(baseline && { baseline }),
    ...(batch && { batch }),
    ...(host && { host }),
    ...(earlier && { earlier }),
    ...(metadata.resourceVersion !== undefined && { resourceVersion: metadata.resourceVersion }),
  };
}

function firstNode(annotations: Record<string, string>): NodeInProgress | undefined {
  const node = annotations['prox-ops.io/node'];
  const fault = annotations['prox-ops.io/fault'];
  if (!node) return undefined;
  const first: NodeInProgress = {
    node,
    vm: annotations['prox-ops.io/vm'] ?? '',
    step: annotations['prox-ops.io/step'] ?? '',
    evacuated: annotations['prox-ops.io/evacuation'] === 'asked',
    places: parse<Record<string, number>>(annotations['prox-ops.io/places']) ?? {},
    ...(fault && { fault }),
  };
  for (const [key, part] of PARTS) {
    const found = parse<never>(annotations[key]);
    if (found !== undefined) first[part] = found;
  }
  return first;
}

/** The Lease object for a record. Keeps foreign labels and annotations of `base`. */
export function toLease(record: RolloutLease, namespace: string, base?: Lease): Lease {
  const kept = Object.entries(base?.metadata.annotations ?? {}).filter(([key]) => !key.startsWith(PREFIX));
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: {
      ...base?.metadata,
      name: LEASE_NAME,
      namespace,
      annotations: { ...Object.fromEntries(kept), ...annotationsOf(record) },
      ...(record.resourceVersion !== undefined && { resourceVersion: record.resourceVersion }),
    },
    spec: {
      holderIdentity: record.holder,
      leaseDurationSeconds: record.seconds,
      leaseTransitions: record.transitions,
      ...(record.acquiredAt > 0 && { acquireTime: microTime(record.acquiredAt) }),
      ...(record.renewedAt > 0 && { renewTime: microTime(record.renewedAt) }),
    },
  };
}

/** The first node has its own annotations. `mates` has the others. */
function annotationsOf(record: RolloutLease): Record<string, string> {
  const { run, process, inProgress, batch, host, earlier = [], baseline } = record;
  const [first, ...others] = inProgress;
  const values: Record<string, string> = {
    'prox-ops.io/version': String(LEASE.version),
    ...(run && { 'prox-ops.io/run': run }),
    ...(process && { 'prox-ops.io/process': JSON.stringify(process) }),
    ...(first && {
      'prox-ops.io/node': first.node,
      'prox-ops.io/vm': first.vm,
      'prox-ops.io/step': first.step,
      'prox-ops.io/places': JSON.stringify(first.places),
    }),
    ...(first?.evacuated && { 'prox-ops.io/evacuation': 'asked' }),
    ...(first?.fault && { 'prox-ops.io/fault': first.fault }),
    ...(others.length > 0 && { 'prox-ops.io/mates': JSON.stringify(others) }),
    ...(batch && { 'prox-ops.io/batch': JSON.stringify(batch) }),
    ...(host && { 'prox-ops.io/host': host }),
    ...(earlier.length > 0 && { 'prox-ops.io/earlier': JSON.stringify(earlier) }),
    ...(baseline && { 'prox-ops.io/baseline': JSON.stringify(baseline) }),
  };
  for (const [key, part] of PARTS) if (first?.[part] !== undefined) values[key] = JSON.stringify(first[part]);
  return values;
}

/** MicroTime needs six digits. */
function microTime(ms: number): string {
  return new Date(ms).toISOString().replace('Z', '000Z');
}

function parse<T>(text: string | undefined): T | undefined {
  if (text === undefined) return undefined;
  return orUndefined(() => JSON.parse(text) as T);
}
