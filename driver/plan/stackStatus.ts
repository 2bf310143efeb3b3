import { differenceText, type NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { type ClusterState, nodeState } from '@prox-ops/operations/node/status';
import { lacksVm } from '@prox-ops/operations/diagnosis/facts';
import { valueOf } from '@prox-ops/operations/runtime/read';
import type { Schematics } from '@prox-ops/operations/preflight/rules/versions/installed';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { faults } from '@prox-ops/operations/storage/linstor/rules';
import { planCluster, type NodePlan } from '../../config/plan';
import { heldNodes } from '../../config/releases/held';
import { groupedBy } from '../run/format';
import { clusterPorts } from '../engine/access/ports';
import { type Comparison, differencesIn, type WithValues } from './drift/compare';
import { compareNow } from './drift/compareNow';
import { type Obstacles, obstaclesToEdits } from './drift/obstacles';
import { planPorts } from './ports';
import { failedReleaseFindings } from './rules/failedReleases';
import type { StackView } from '../engine/view';

/** A stack's nodes in the stack file and in the cluster. */
export interface StackStatus
  extends
    Pick<Comparison, 'edits' | 'manualChanges' | 'unread' | 'proxmoxTrouble'>,
    Partial<Pick<Comparison, 'causes'>> {
  nodes: NodePlan[];
  /** What Kubernetes and LINSTOR show. It is not Pulumi's state. */
  state: ClusterState;
  installed: Schematics;
  /** Nodes that the stack file keeps on the slot that is not active. */
  kept?: string[];
  /** Those of them whose release is older than the active one. */
  held?: string[];
  /** A node was rolled back from the release that others still wait for. */
  failedReleases?: Finding[];
  /** Nodes whose VM no longer exists. Kubernetes shows such a node as Ready for up to a minute. */
  withoutVm?: string[];
  obstacles?: Obstacles;
  /** Why LINSTOR could not be asked. */
  linstorTrouble?: string | undefined;
}

/** Reads the cluster and its machines. Changes nothing. */
export async function stackStatus(view: StackView): Promise<StackStatus & WithValues> {
  const { stack } = view;
  const { config } = await view.configAndState();
  const { nodes } = planCluster(config);
  await clusterPorts(stack).provideTalosctl();
  const { sides, facts, ...compared } = await compareNow(view, 'all');
  const { kubernetes, lease, linstor } = facts;
  const replicas = valueOf(linstor)?.resources;
  const cluster = { nodes: (valueOf(kubernetes) ?? []).map(nodeState), ...(lease && { lease }) };
  const state = { ...cluster, ...(replicas && { faulty: faults(replicas) }) };
  const installed = Object.fromEntries(
    [...sides].flatMap(([name, { live }]) => (live.image ? [[name, live.image]] : [])),
  );
  const kept = nodes.filter(({ slot }) => slot !== config.releases.active).map(({ name }) => name);
  const outdated = differencesIn(compared).flatMap(({ of, node }) => (of === 'release' ? node : []));
  const failed =
    outdated.length > 0 ? await planPorts(stack).readFailedReleases(stack.workspace.workDir, stack.name) : [];
  const failedReleases = failedReleaseFindings(failed, outdated, config);
  const site = valueOf(facts.proxmox);
  // Its next VM may have another id.
  const withoutVm = nodes
    .filter((node) => lacksVm(site, node))
    .filter(({ name }) =>
      facts.nodes.some(({ member }) => member.name === name && member.vm && lacksVm(site, member.vm)),
    )
    .map(({ name }) => name);
  return {
    nodes,
    state,
    installed,
    ...compared,
    kept,
    held: heldNodes(config),
    failedReleases,
    withoutVm,
    obstacles: obstaclesToEdits({ sides, facts, ...compared }),
    linstorTrouble: linstor && 'trouble' in linstor ? linstor.trouble : undefined,
  };
}

export function isOfVersion({ of }: NodeDifference): boolean {
  return of === 'release' || of === 'image';
}

/** The nodes that run another release or image than the stack file has, with the differences in words. */
export function outdatedNodes(status: Pick<StackStatus, 'edits' | 'manualChanges'>): Record<string, string[]> {
  const outdated = differencesIn(status).filter((one) => isOfVersion(one) && one.found !== one.wanted);
  const byNode = groupedBy(outdated, ({ node }) => node);
  return Object.fromEntries([...byNode].map(([node, own]) => [node, own.map(differenceText)]));
}
