import { clusterState, type ClusterState } from '@prox-ops/operations/node/status';
import type { Schematics } from '@prox-ops/operations/preflight/installed';
import { LinstorError, LinstorUnreachable } from '@prox-ops/operations/clients/linstor/client';
import { onError } from '@prox-ops/operations/runtime/errors';
import { planCluster, type NodePlan } from '../../config/plan';
import { clusterAccess } from '../engine/access';
import type { ReadableStack } from '../engine/directRead';
import { groupedBy } from '../run/format';
import { stackConfig } from '../stack/stackFile';
import { readState } from '../engine/state';
import { compareCluster, type Comparison } from './drift/compare';
import type { Drift } from './drift/drift';

/** A stack's nodes in the stack file and in the cluster. */
export interface StackStatus extends Pick<Comparison, 'drifts' | 'unread'> {
  nodes: NodePlan[];
  state: ClusterState;
  installed: Schematics;
  /** Nodes that the stack file keeps on the slot that is not active. */
  kept?: string[];
  /** Why LINSTOR could not be asked. */
  linstorTrouble?: string | undefined;
}

/** Reads the cluster and its machines. Changes nothing. */
export async function stackStatus(stack: ReadableStack): Promise<StackStatus> {
  // The state first: it has the cluster's credentials.
  const [config, resources] = await Promise.all([stackConfig(stack), readState(stack)]);
  const { nodes } = planCluster(config);
  const access = await clusterAccess(stack, config);
  let linstorTrouble: string | undefined;
  const withoutLinstor = ({ message }: Error): Promise<ClusterState> => {
    linstorTrouble = message;
    const others = { ...access };
    delete others.linstor;
    return clusterState(others, config.rollout);
  };
  const state = await clusterState(access, config.rollout).catch(
    onError([LinstorUnreachable, LinstorError], withoutLinstor),
  );
  const { sides, drifts, unread } = await compareCluster(stack, { config, state: resources, cluster: state }, 'all');
  const installed = Object.fromEntries(
    [...sides].flatMap(([name, { live }]) => (live.image ? [[name, live.image]] : [])),
  );
  const kept = nodes.filter(({ slot }) => slot !== config.releases.active).map(({ name }) => name);
  return { nodes, state, installed, drifts, unread, kept, linstorTrouble };
}

/** The nodes that run another release or image than the stack file has, with the differences in words. */
export function outdatedNodes(drifts: readonly Drift[]): Record<string, string[]> {
  const outdated = drifts.filter(({ of, found, wanted }) => ['release', 'image'].includes(of) && found !== wanted);
  const byNode = groupedBy(outdated, ({ node }) => node);
  return Object.fromEntries([...byNode].map(([node, own]) => [node, own.map(({ text }) => text)]));
}
