import { differenceText, type NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { type ClusterState, nodeState } from '@prox-ops/operations/node/status';
import { lacksVm } from '@prox-ops/operations/diagnosis/facts';
import { valueOf } from '@prox-ops/operations/runtime/read';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { planCluster, type NodePlan } from '../../config/plan';
import { heldNodes } from '../../config/releases/held';
import { clusterPorts } from '../engine/access/ports';
import { type Comparison, differencesIn, type WithValues } from './drift/compare';
import { compareNow } from './drift/compareNow';
import { failedReleaseFindings } from './rules/failedReleases';
import type { StackView } from '../engine/view';

/** The comparison, with what `status` shows besides. */
export interface StackStatus extends Comparison {
  nodes: NodePlan[];
  /** What Kubernetes and LINSTOR show. It is not Pulumi's state. */
  state: ClusterState;
  /** Nodes that the stack file keeps on the slot that is not active. */
  kept: string[];
  /** Those of them whose release is older than the active one. */
  held: string[];
  /** A node was rolled back from the release that others still wait for. */
  failedReleases: Finding[];
}

/** Reads the cluster and its machines. Changes nothing. */
export async function stackStatus(view: StackView): Promise<StackStatus & WithValues> {
  const { stack } = view;
  const { config } = await view.configAndState();
  const { nodes } = planCluster(config);
  await clusterPorts(stack).provideTalosctl();
  const compared = await compareNow(view, 'all');
  const { kubernetes, lease, storageApis = [] } = compared.facts;
  const answers = storageApis.flatMap(({ state }) => valueOf(state) ?? []);
  const cluster = { nodes: (valueOf(kubernetes) ?? []).map(nodeState), ...(lease && { lease }) };
  const state = {
    ...cluster,
    ...(answers.length > 0 && { faulty: answers.flatMap(({ faultyReplicas }) => faultyReplicas) }),
  };
  const kept = nodes.filter(({ slot }) => slot !== config.releases.active).map(({ name }) => name);
  const outdated = differencesIn(compared).flatMap(({ of, node }) => (of === 'release' ? node : []));
  const failedReleases = await failedReleaseFindings(stack, outdated, config);
  return { ...compared, nodes, state, kept, held: heldNodes(config), failedReleases };
}

/** Whether the node's VM no longer exists. Kubernetes shows such a node as Ready for up to a minute. */
export function isWithoutVm({ facts }: Comparison, node: NodePlan): boolean {
  const site = valueOf(facts.proxmox);
  // Its next VM may have another id.
  const present = facts.nodes.find(({ member }) => member.name === node.name)?.member.vm;
  return present !== undefined && lacksVm(site, node) && lacksVm(site, present);
}

export function isOfVersion({ of }: NodeDifference): boolean {
  return of === 'release' || of === 'image';
}

/** The nodes that run another release or image than the stack file has, with the differences in words. */
export function outdatedNodes(status: Pick<Comparison, 'edits' | 'manualChanges'>): Record<string, string[]> {
  const outdated = differencesIn(status).filter((one) => isOfVersion(one) && one.found !== one.wanted);
  const byNode = Map.groupBy(outdated, ({ node }) => node);
  return Object.fromEntries([...byNode].map(([node, own]) => [node, own.map(differenceText)]));
}
