import { readNodes, type ClusterState } from '@prox-ops/operations/node/status';
import type { Schematics } from '@prox-ops/operations/preflight/installed';
import { LinstorError, LinstorUnreachable } from '@prox-ops/operations/clients/linstor/client';
import { onError } from '@prox-ops/operations/runtime/errors';
import { faults } from '@prox-ops/operations/storage/linstor/rules';
import { planCluster, type NodePlan } from '../../config/plan';
import { connectCluster } from '../engine/access';
import type { ReadableStack } from '../engine/directRead';
import { groupedBy } from '../run/format';
import { stackConfig } from '../stack/stackFile';
import { readState } from '../engine/state';
import { provideTalosctl } from '../engine/talosctl';
import { compareCluster, type Comparison, type WithValues } from './drift/compare';
import type { Drift } from './drift/drift';

/** A stack's nodes in the stack file and in the cluster. */
export interface StackStatus extends Pick<Comparison, 'drifts' | 'unread' | 'proxmoxTrouble'> {
  nodes: NodePlan[];
  state: ClusterState;
  installed: Schematics;
  /** Nodes that the stack file keeps on the slot that is not active. */
  kept?: string[];
  /** Why LINSTOR could not be asked. */
  linstorTrouble?: string | undefined;
}

/** Reads the cluster and its machines. Changes nothing. */
export async function stackStatus(stack: ReadableStack): Promise<StackStatus & WithValues> {
  // The state first: it has the cluster's credentials.
  const [config, resources] = await Promise.all([stackConfig(stack), readState(stack)]);
  const { nodes } = planCluster(config);
  const { kubernetes, linstor } = await connectCluster(stack, config);
  const compare = async (): Promise<[ClusterState, Comparison & WithValues]> => {
    const [cluster] = await Promise.all([readNodes(kubernetes, config.rollout), provideTalosctl()]);
    return [cluster, await compareCluster(stack, { config, state: resources, cluster }, 'all')];
  };
  let linstorTrouble: string | undefined;
  const noteWhy = onError([LinstorUnreachable, LinstorError], ({ message }): undefined => {
    linstorTrouble = message;
  });
  const [[cluster, { sides, ...compared }], stored] = await Promise.all([
    compare(),
    linstor?.resources().catch(noteWhy),
  ]);
  const state = { ...cluster, ...(stored && { faulty: faults(stored) }) };
  const installed = Object.fromEntries(
    [...sides].flatMap(([name, { live }]) => (live.image ? [[name, live.image]] : [])),
  );
  const kept = nodes.filter(({ slot }) => slot !== config.releases.active).map(({ name }) => name);
  return { nodes, state, installed, ...compared, kept, linstorTrouble };
}

/** The nodes that run another release or image than the stack file has, with the differences in words. */
export function outdatedNodes(drifts: readonly Drift[]): Record<string, string[]> {
  const outdated = drifts.filter(({ of, found, wanted }) => ['release', 'image'].includes(of) && found !== wanted);
  const byNode = groupedBy(outdated, ({ node }) => node);
  return Object.fromEntries([...byNode].map(([node, own]) => [node, own.map(({ text }) => text)]));
}
