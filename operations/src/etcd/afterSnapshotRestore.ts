import { resumeKustomizations } from '../systems/flux/index.js';
import { allowDrivers } from '../lease/rolloutStatus.js';
import { freeRecord, fromLease, leasePath, readLeaseRecord, toLease, type RolloutLease } from '../lease/leaseRecord.js';
import { CORDONED_BY, cordonedByUs } from '../cluster/nodes.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import type { KubeObject, Lease, Node } from '../clients/kubernetesObjects.js';
import type { SnapshotContents } from './contents.js';

/**
 * A restored etcd snapshot also brings back the state of the rollout that was in progress when it was taken, and nodes
 * that no longer exist. Most snapshots are taken during a rollout, right before an etcd member leaves.
 */

export interface ExpectedAfterRestore {
  /** Names of the nodes that the cluster should have. */
  nodes: string[];
  /** Namespace of the rollout lease. */
  leaseNamespace: string;
}

export interface Leftovers {
  /** What was cleaned up, for the operator. */
  cleaned: string[];
  /** What the operator must decide. */
  toDecide: string[];
}

/**
 * Removes the lease, cordons and marks of the old rollout. That run cannot be alive, because its cluster was gone. Call
 * this before the first node joins: a lease that is held for one node blocks all others.
 */
export async function endRestoredRollout(kubernetes: Kubernetes, expected: ExpectedAfterRestore): Promise<Leftovers> {
  const { inProgress } = (await readLeaseRecord(kubernetes, expected.leaseNamespace)) ?? { inProgress: [] };
  const cleaned = [
    ...(await uncordonOurs(kubernetes)),
    ...(await resumeKustomizations(kubernetes)).map(
      (name) => `Kustomization ${name}: resumed, a rollout had suspended it`,
    ),
    ...(await allowDrivers(kubernetes)).map((name) => `${name}: prox-ops may run here again`),
  ];
  const toDecide = [...heldSettings(inProgress), ...(await unknownNodes(kubernetes, expected.nodes))];
  // Last, because after a failure all of this is repeated, and only the lease has the old settings.
  return { cleaned: [...(await freeLease(kubernetes, expected.leaseNamespace)), ...cleaned], toDecide };
}

/** Reported only: the storage systems do not run yet. */
function heldSettings(inProgress: RolloutLease['inProgress']): string[] {
  const held = inProgress.flatMap((node) => node.held ?? []);
  return held.map(
    ({ system, object, key, was, away }) =>
      `a rollout in the snapshot had changed a setting of ${system}. When ${system} runs, set ${key} of ${object} from ${away} back to ${was ?? 'no value'}`,
  );
}

async function freeLease(kubernetes: Kubernetes, namespace: string): Promise<string[]> {
  const lease = await kubernetes.get<Lease>(leasePath(namespace));
  const record = lease && fromLease(lease);
  if (!record || (record.holder === '' && record.inProgress.length === 0)) return [];
  const { holder, run } = record;
  const [node] = record.inProgress;
  await kubernetes.replace(leasePath(namespace), toLease(freeRecord(record, 0), namespace, lease));
  const of = node === undefined ? '' : ` for ${node.node}`;
  const flagged = node?.evacuated === true ? `; LINSTOR may still evacuate ${node.node}` : '';
  return [`the rollout lease${of}, held by ${holder || 'no process'} (run ${run || 'unknown'}): released${flagged}`];
}

async function uncordonOurs(kubernetes: Kubernetes): Promise<string[]> {
  const nodes = (await kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  const ours = nodes.filter(cordonedByUs).map(({ metadata }) => metadata.name);
  const patch = { metadata: { annotations: { [CORDONED_BY]: null } }, spec: { unschedulable: null } };
  for (const name of ours) await kubernetes.patch(`/api/v1/nodes/${name}`, patch);
  return ours.map((name) => `${name}: uncordoned, a rollout had cordoned it`);
}

/** Reported only: a node may exist that this stack does not manage. */
async function unknownNodes(kubernetes: Kubernetes, expected: string[]): Promise<string[]> {
  const nodes = (await kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  return nodes.flatMap(({ metadata: { name }, spec }) => {
    if (!expected.includes(name))
      return [
        `node ${name} is in the snapshot but not in the stack file; if its machine no longer exists: kubectl delete node ${name}`,
      ];
    return spec?.unschedulable === true ? [`${name} was not cordoned by prox-ops: it stays cordoned`] : [];
  });
}

/** Parts of the snapshot that the cluster lacks. Empty: the restore is complete. */
export async function missingOfSnapshot(
  kubernetes: Kubernetes,
  { uid, namespaces }: Pick<SnapshotContents, 'uid' | 'namespaces'>,
): Promise<string[]> {
  const found = (await kubernetes.list<KubeObject>('/api/v1/namespaces')) ?? [];
  const names = found.map(({ metadata }) => metadata.name);
  const own = found.find(({ metadata }) => metadata.name === 'kube-system')?.metadata.uid;
  return [
    ...(uid !== undefined && own !== uid ? [`kube-system with the UID ${uid} (found ${own ?? 'none'})`] : []),
    ...namespaces.filter((name) => !names.includes(name)).map((name) => `namespace ${name}`),
  ];
}
