import type { Node } from '../clients/kubernetesObjects.js';
import { isUuidOf } from '../clients/ownMachine.js';
import { IDENTITY_VARIABLE } from '../clients/identity.js';
import type { Session } from '../clients/session.js';
import type { ClusterAccess } from '../runtime/contract/contract.js';
import { refusalsAbout, type Refusal } from '../runtime/findings/refusal.js';
import type { Step } from './step.js';

const refusal = refusalsAbout('reachability');

/** Sessions whose Kubernetes API was verified to be this cluster's. */
const known = new WeakSet<Session>();

/**
 * A kubeconfig from the environment may point to another cluster. A missing node there would look drained, and a node
 * with the same name would be drained by mistake. So before the first write, at least one control plane must have one
 * of our addresses, and the step's node must run on its planned machine. @throws Refusal.
 */
export async function assertOwnCluster(step: Step): Promise<void> {
  const { session, node, inputs } = step;
  if (session.givenIdentity !== true || known.has(session)) return;
  const nodes = await ownNodes(session, inputs.access);
  const uuid = nodes.find(({ metadata }) => metadata.name === node.name)?.status?.nodeInfo?.systemUUID?.toLowerCase();
  if (uuid && !isUuidOf(node, uuid))
    throw otherCluster(`its node ${node.name} runs on the machine ${uuid}, not on ${node.uuid}`);
  known.add(session);
}

/**
 * All nodes of the API. @throws Refusal when the kubeconfig from the environment points to another cluster.
 */
export async function ownNodes(session: Session, { controlPlanes }: ClusterAccess): Promise<Node[]> {
  const nodes = (await session.kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  if (session.givenIdentity !== true) return nodes;
  const all = nodes.flatMap(({ status }) => status?.addresses ?? []);
  const addresses = all.flatMap(({ type, address }) => (type === 'InternalIP' ? [address] : []));
  if (addresses.some((address) => controlPlanes.includes(address))) return nodes;
  const found = addresses.length === 0 ? 'no node' : `nodes at ${addresses.slice(0, 3).join(', ')}`;
  throw otherCluster(`it has ${found}, but no control plane at ${controlPlanes.join(' or ')}`);
}

function otherCluster(evidence: string): Refusal {
  const remedy = {
    fix: `set ${IDENTITY_VARIABLE} to a kubeconfig of this cluster, or unset it`,
    next: 'retry',
  } as const;
  return refusal('other-authorities', {
    object: IDENTITY_VARIABLE,
    message: `${IDENTITY_VARIABLE} points to another cluster: ${evidence}.`,
    remedy,
  });
}
