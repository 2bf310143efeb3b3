import type { Volume, Pod, VolumeClaim, Node } from '../clients/kubernetesObjects.js';
import { hasEnded } from '../clients/podLife.js';
import { lookupBy } from '../runtime/lookup.js';
import { onceForEach } from '../runtime/onceForEach.js';
import { quantity } from '../scheduler/requests.js';
import { matchesTerms } from '../scheduler/selectors.js';

/** Cluster objects that all backends use. */
export interface ClusterObjects {
  nodes: Node[];
  pods: Pod[];
  claims: VolumeClaim[];
  volumes: Volume[];
}

export type NodesAndPods = Pick<ClusterObjects, 'nodes' | 'pods'>;

const HOST_NAME = 'kubernetes.io/hostname';
/** Kubernetes names each run of a CronJob after its time, in minutes. */
const CRON_JOB = /^(.+)-\d{8}$/;

/** Pods that run on the node, and those that wait for it because they may run nowhere else. */
export function podsOfNode(node: string, { pods, nodes }: NodesAndPods): Pod[] {
  const hostName = nodes.find(({ metadata }) => metadata.name === node)?.metadata.labels?.[HOST_NAME] ?? node;
  return pods.filter((pod) => {
    if (hasEnded(pod)) return false;
    const { nodeName, nodeSelector } = pod.spec ?? {};
    return nodeName === undefined ? nodeSelector?.[HOST_NAME] === hostName : nodeName === node;
  });
}

/** The id that Talos writes to the system disk at the first boot. Each VM of a node has another one, and the Node shows the last. */
export function machineOf(node: string, { nodes }: Pick<ClusterObjects, 'nodes'>): string | undefined {
  return nodes.find(({ metadata }) => metadata.name === node)?.status?.nodeInfo?.machineID;
}

/** The object that creates the pod. */
export function podController({ metadata }: Pod) {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

/** `Deployment media/plex`: the name that people know a pod by. */
export const workloadOf = onceForEach((pod: Pod): string => {
  const { namespace = 'default', name, labels = {} } = pod.metadata;
  const owner = podController(pod);
  if (!owner) return `pod ${namespace}/${name}`;
  const schedule = owner.kind === 'Job' ? CRON_JOB.exec(owner.name)?.[1] : undefined;
  if (schedule !== undefined) return `CronJob ${namespace}/${schedule}`;
  const ofArgo = labels['rollouts-pod-template-hash'];
  const hash = ofArgo ?? labels['pod-template-hash'];
  if (owner.kind !== 'ReplicaSet' || hash === undefined) return `${owner.kind} ${namespace}/${owner.name}`;
  const parent = owner.name.endsWith(`-${hash}`) ? owner.name.slice(0, -hash.length - 1) : owner.name;
  return `${ofArgo === undefined ? 'Deployment' : 'Rollout'} ${namespace}/${parent}`;
});

export const podsByVolume = lookupBy(volumesOf);

/** Workloads whose pods use a claim, wherever they run. @param claim NAMESPACE/NAME */
export function usersOf(claim: string, { pods }: ClusterObjects): string[] {
  return [...new Set(podsByVolume(pods, [claim]).map(workloadOf))];
}

/** No drain evicts it: a static pod, or one of a DaemonSet. */
export function staysOnNode(pod: Pod): boolean {
  return podController(pod)?.kind === 'DaemonSet' || isStatic(pod);
}

export function isStatic({ metadata }: Pod): boolean {
  return metadata.annotations?.['kubernetes.io/config.mirror'] !== undefined;
}

/** Workloads that still use a claim on the node after its drain. */
export function stayingUsers(claim: string, node: string, cluster: ClusterObjects): string[] {
  const pods = podsByVolume(cluster.pods, [claim]);
  return usersOf(claim, { ...cluster, pods: podsOfNode(node, { ...cluster, pods }).filter(staysOnNode) });
}

/** @param volume the name of a `LastCopy` */
export function usesVolume(pod: Pod, volume: string): boolean {
  return volumesOf(pod).includes(volume);
}

function volumesOf({ metadata: { namespace = 'default' }, spec }: Pod): string[] {
  return (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim: claim, hostPath }) => {
    if (claim) return `${namespace}/${claim.claimName}`;
    return hostPath ? `${namespace}:${withoutEndSlash(hostPath.path)}` : [];
  });
}

export function withoutEndSlash(path: string): string {
  return path.replace(/(?<=.)\/+$/, '');
}

/** NAMESPACE/CLAIM of a volume; persistentVolume:NAME if it has no claim. */
export function claimOf(volume: Volume): string {
  const { claimRef } = volume.spec ?? {};
  return claimRef ? `${claimRef.namespace}/${claimRef.name}` : `persistentVolume:${volume.metadata.name}`;
}

/** What users know a volume by. */
export interface Identity {
  /** NAMESPACE/CLAIM, or NAMESPACE:/PATH. */
  name: string;
  /** Of the object that has the data. A directory has none. */
  uid: string | undefined;
  /** Workloads that use it, e.g. `StatefulSet data/db`. */
  usedBy: string[];
  storageClass?: string;
}

export function identityOf(volume: Volume, cluster: ClusterObjects): Identity {
  const name = claimOf(volume);
  const { storageClassName: storageClass = '' } = volume.spec ?? {};
  const { uid } = volume.metadata;
  return { name, uid, usedBy: usersOf(name, cluster), ...(storageClass !== '' && { storageClass }) };
}

/** Kubernetes sets one of these when it binds a volume to a claim. */
const WAS_BOUND = ['pv.kubernetes.io/provisioned-by', 'pv.kubernetes.io/bound-by-controller'];

/** Whether the volume has data that counts: it is in use, or was kept after its claim was deleted. */
export function volumeHasData({ metadata, spec, status }: Volume): boolean {
  if (status?.phase === 'Bound') return true;
  if (spec?.persistentVolumeReclaimPolicy === 'Delete') return false;
  if (status?.phase === 'Released' || status?.phase === 'Failed') return true;
  // A person has removed its claimRef, so that another claim can use the data.
  return status?.phase === 'Available' && WAS_BOUND.some((key) => metadata.annotations?.[key] !== undefined);
}

/** Its capacity; 0 if it has none. */
export function capacityBytes({ spec }: Volume): number {
  const size = spec?.capacity?.storage;
  return size === undefined ? 0 : quantity('storage', size);
}

/** The nodes that its affinity admits; undefined if it has none. */
export function admittedNodes({ spec }: Volume, { nodes }: ClusterObjects): string[] | undefined {
  const terms = spec?.nodeAffinity?.required?.nodeSelectorTerms;
  return terms && nodes.filter((node) => matchesTerms(terms, node)).map(({ metadata }) => metadata.name);
}
