import { talosAddress, type Node as KubernetesNode } from '@prox-ops/operations/clients/kubernetesObjects';
import type { LinstorNode, LinstorResource } from '@prox-ops/operations/systems/linstor/client/index';
import type { Session } from '@prox-ops/operations/clients/session';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { hostsOf, type EtcdView } from '@prox-ops/operations/cluster/etcdView';
import { onError } from '@prox-ops/operations/runtime/errors';
import { askSource } from './evidence';
import { connectWithoutRetries, clusterAccess } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { ClusterView } from '@prox-ops/operations/cluster/view';
import { CommandError } from '../../run/exit';
import type { StackConfig } from '../../../config/schema';

/** The members that the cluster knows. A source that did not answer is absent, and listed in `unknown`. */
export interface ClusterEvidence {
  nodes?: KubernetesNode[];
  satellites?: LinstorNode[];
  resources?: LinstorResource[];
  etcd?: EtcdView;
  /** Ids of etcd members that may be alive, with the reason. */
  answering: Map<string, string>;
  unknown: string[];
}

/** Reads Kubernetes, LINSTOR and etcd. Changes nothing. */
export async function gatherCluster(stack: ReadableStack, config: StackConfig): Promise<ClusterEvidence> {
  const found: ClusterEvidence = { answering: new Map(), unknown: [] };
  // If the cluster was never finished, its members are unknown.
  const access = await clusterAccess(stack, config).catch(onError([CommandError], ({ message }) => message));
  if (typeof access === 'string') return { ...found, unknown: [access] };
  const session = await askSource(found, 'the cluster', () => connectWithoutRetries(stack, access));
  if (!session) return found;
  const view = new ClusterView(session, access.controlPlanes);
  await Promise.all([
    askSource(found, 'Kubernetes', async () => {
      found.nodes = await view.nodes();
    }).then(() => askSource(found, 'etcd', () => gatherEtcd(found, session, view))),
    askSource(found, 'LINSTOR', () => gatherLinstor(found, session)),
  ]);
  return found;
}

async function gatherLinstor(found: ClusterEvidence, { linstor }: Session): Promise<void> {
  if (!linstor) return;
  const [nodes, resources] = await Promise.all([linstor.nodes(), linstor.resources()]);
  // Nodes of type controller are not machines.
  found.satellites = nodes.filter(({ type }) => type.toUpperCase() === 'SATELLITE');
  found.resources = resources;
}

async function gatherEtcd(found: ClusterEvidence, { talos }: Session, cluster: ClusterView): Promise<void> {
  const view = await cluster.etcd();
  for (const { id } of view.members.filter((member) => view.live.has(member.id))) found.answering.set(id, 'it answers');
  const unreachable = view.members.filter(({ id }) => !view.live.has(id));
  for (const member of unreachable) {
    // This computer may have no route to the address that the member advertises.
    const node = found.nodes?.find(({ metadata }) => metadata.name === member.hostname);
    for (const address of new Set([...hostsOf(member), (node && talosAddress(node)) ?? []].flat())) {
      const answer = await answerAt(talos, address, member.id);
      if (answer !== undefined) found.answering.set(member.id, answer);
    }
  }
  found.etcd = view;
}

/** Another machine may have the address by now, so this compares the member's id. */
async function answerAt(talos: Session['talos'], address: string, id: string): Promise<string | undefined> {
  try {
    return (await talos.etcdStatus(address)).id === id ? `it answers at ${address}` : undefined;
  } catch (error) {
    if (!(error instanceof TalosError)) throw error;
    const { trouble, message } = error;
    return trouble === 'unreachable' || trouble === 'foreign'
      ? undefined
      : `a machine answers at ${address}: ${message}`;
  }
}
