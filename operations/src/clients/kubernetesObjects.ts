import type * as library from '@kubernetes/client-node';

/** The parts of Kubernetes objects that we read, as in the API's JSON (dates are strings). */

export interface Metadata {
  name: string;
  namespace?: string;
  uid?: string;
  resourceVersion?: string;
  creationTimestamp?: string;
  deletionTimestamp?: string;
  finalizers?: string[];
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
  ownerReferences?: { apiVersion?: string; kind: string; name: string; controller?: boolean }[];
  managedFields?: { manager?: string; subresource?: string; fieldsV1?: FieldSet }[];
}

/** The fields that one program has written, like `{ 'f:metadata': { 'f:labels': { 'f:zone': {} } } }`. */
interface FieldSet {
  [field: string]: FieldSet | undefined;
}

export interface Condition {
  type: string;
  status: string;
  reason?: string;
  message?: string;
  lastTransitionTime?: string;
}

export interface KubeObject<Spec = unknown, Status = unknown> {
  apiVersion?: string;
  kind?: string;
  metadata: Metadata;
  spec?: Spec;
  status?: Status;
}

type NodeInfo = Pick<library.V1NodeSystemInfo, 'systemUUID' | 'kubeletVersion'> & Partial<library.V1NodeSystemInfo>;
type NodeStatus = Omit<library.V1NodeStatus, 'conditions' | 'nodeInfo'> & {
  conditions?: Condition[];
  nodeInfo?: NodeInfo;
};
export type Node = KubeObject<library.V1NodeSpec, NodeStatus>;

export type ContainerStatus = Pick<library.V1ContainerStatus, 'name'> & Partial<library.V1ContainerStatus>;

export interface Pod extends KubeObject<Partial<library.V1PodSpec>> {
  status?: {
    phase?: string;
    /** Why the kubelet rejected or ended the whole pod. */
    reason?: string;
    message?: string;
    conditions?: Condition[];
    containerStatuses?: ContainerStatus[];
    initContainerStatuses?: ContainerStatus[];
  };
}

export type VolumeAttachment = KubeObject<
  Partial<library.V1VolumeAttachmentSpec>,
  { detachError?: { message?: string } }
>;
export type VolumeClaim = KubeObject<library.V1PersistentVolumeClaimSpec, { phase?: string }>;
export type Volume = KubeObject<library.V1PersistentVolumeSpec, { phase?: string }>;
export type CsiNode = KubeObject<{ drivers?: Pick<library.V1CSINodeDriver, 'name' | 'allocatable'>[] }>;
export type Budget = KubeObject<library.V1PodDisruptionBudgetSpec, Partial<library.V1PodDisruptionBudgetStatus>>;

export interface StorageClass extends KubeObject {
  volumeBindingMode?: string;
  allowedTopologies?: library.V1TopologySelectorTerm[];
}

export type Lease = KubeObject<{
  holderIdentity?: string;
  leaseDurationSeconds?: number;
  acquireTime?: string;
  renewTime?: string;
  leaseTransitions?: number;
}>;

/** Objects that report their health in the status: Deployments, Kustomizations, HelmReleases, CephClusters. */
export interface ObjectWithConditions extends KubeObject {
  spec?: { replicas?: number; suspend?: boolean };
  status?: {
    conditions?: Condition[];
    availableReplicas?: number;
    desiredNumberScheduled?: number;
    ceph?: {
      health?: string;
      lastChecked?: string;
      lastChanged?: string;
      details?: Record<string, { message?: string; severity?: string }>;
    };
  };
}

interface Endpoint {
  addresses: string[];
  conditions?: { ready?: boolean };
  nodeName?: string;
  targetRef?: { name?: string };
}

/** Both lists are null while no pod of the Service has an address. */
export interface EndpointSlice extends KubeObject {
  endpoints?: Endpoint[] | null;
  ports?: { name?: string; protocol?: string; port?: number }[] | null;
}

export interface Event extends KubeObject {
  type?: string;
  reason?: string;
  message?: string;
  involvedObject?: library.V1ObjectReference;
  /** An event has some of these times, depending on the API through which it was written. */
  lastTimestamp?: string | null;
  eventTime?: string | null;
  series?: { lastObservedTime?: string };
}

/** Whether condition `type` has status True. */
export function holds(object: { status?: { conditions?: Condition[] | null } }, type: string): boolean {
  return (
    object.status?.conditions?.some((condition) => condition.type === type && condition.status === 'True') ?? false
  );
}

/** Where prox-ops reaches the machine of a node. With dual stack that is its IPv4 address, also if IPv6 comes first. */
export function talosAddress({ status }: { status?: Node['status'] }): string | undefined {
  const own = (status?.addresses ?? []).filter(({ type }) => type === 'InternalIP').map(({ address }) => address);
  return own.find((address) => !address.includes(':')) ?? own[0];
}

/** `namespace/name`, or only the name if there is no namespace. */
export function namespacedName({ metadata }: KubeObject): string {
  return metadata.namespace === undefined ? metadata.name : `${metadata.namespace}/${metadata.name}`;
}
