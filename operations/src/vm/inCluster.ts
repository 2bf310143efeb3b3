import type { Kubernetes } from '../clients/kubernetes.js';
import { holds, type Node } from '../clients/kubernetesObjects.js';
import { firstAnswer, type Session } from '../clients/session.js';
import type { ContentsOfVm } from '../deletion/check.js';
import type { DoomedVm } from '../deletion/doomed.js';
import { readLeaseRecord } from '../lease/leaseRecord.js';
import { messageOf } from '../runtime/errors.js';
import { entryOf, STEP } from '../runtime/contract/table.js';
import type * as StorageApis from '../storage/apis.js';

/** The cluster that a VM may be a node of. */
export interface AskedCluster {
  connect: () => Promise<Pick<Session, 'kubernetes' | 'linstor'> & { talos: Pick<Session['talos'], 'etcdMembers'> }>;
  /** Their addresses. */
  controlPlanes: string[];
  leaseNamespace: string;
}

/** Last phases of a drained node whose VM was about to be recreated, or has been. */
const AROUND_THE_VM: string[] = [entryOf(STEP.NodeReady).leaving, entryOf(STEP.NodeReady).joining];

/**
 * What Kubernetes, etcd and LINSTOR know of the node in a VM. Undefined: nothing. Never throws.
 * @param isConfigured whether the machine in this VM has shown that it has the cluster's configuration.
 */
export async function findInCluster(
  cluster: AskedCluster,
  vm: DoomedVm,
  isConfigured: boolean,
): Promise<ContentsOfVm | undefined> {
  try {
    const known = await ask(cluster, vm, isConfigured);
    return known && { ...known, hasJoined: true };
  } catch (error) {
    return { is: 'unasked', because: `its cluster does not answer (${messageOf(error)})` };
  }
}

async function ask(cluster: AskedCluster, vm: DoomedVm, isConfigured: boolean): Promise<ContentsOfVm | undefined> {
  const { node, uuid, isHalfMade } = vm;
  if (!node) return undefined;
  const { name, role } = node;
  const session = await cluster.connect();
  const { kubernetes, talos } = session;
  // While a run replaces the node, these records are those of its previous VM.
  const lease = isHalfMade && (await readLeaseRecord(kubernetes, cluster.leaseNamespace));
  if (lease?.inProgress.some((one) => one.node === name && AROUND_THE_VM.includes(one.step))) return undefined;
  const known = ((await kubernetes.list<Node>('/api/v1/nodes')) ?? []).find(({ metadata, status }) => {
    const runsOn = status?.nodeInfo?.systemUUID?.toLowerCase();
    if (uuid === undefined || !runsOn) return metadata.name === name;
    // A Node with another UUID is another machine's. But if ours is configured, it may have joined before a copy took its name.
    return runsOn === uuid.toLowerCase() || (isConfigured && metadata.name === name);
  });
  if (known) {
    const serves = holds(known, 'Ready') && (await isClusterInUse(kubernetes));
    return { is: serves ? 'data' : 'member', because: `it is the Kubernetes node ${known.metadata.name}` };
  }
  const members =
    role === 'controlplane' ? await firstAnswer(cluster.controlPlanes, (one) => talos.etcdMembers(one)) : [];
  if (members.some(({ hostname }) => hostname === name)) return { is: 'member', because: 'it is a member of etcd' };
  const replicas = await storageApis().describeReplicasOn(session, name);
  return replicas === undefined ? undefined : { is: 'data', because: `${replicas} on it` };
}

/** It loads all storage systems, which most commands that could delete a VM never need. */
function storageApis(): typeof StorageApis {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- loaded late, on purpose
  return require('../storage/apis.js') as typeof StorageApis;
}

/** Whether the cluster has volumes, or pods of a user. */
export async function isClusterInUse(kubernetes: Kubernetes): Promise<boolean> {
  const lists = await Promise.all([
    kubernetes.list('/api/v1/persistentvolumes'),
    kubernetes.list('/api/v1/pods', { fieldSelector: 'metadata.namespace!=kube-system,status.phase!=Pending' }),
  ]);
  return lists.some((items) => items?.length !== 0);
}
