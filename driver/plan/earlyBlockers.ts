import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { Stack } from '@pulumi/pulumi/automation';
import type { PlanOptions } from '../../config/planner/planner';
import { askPreflight } from './preflightReport';
import type { RolloutContext } from './rolloutContext';
import { EMPTY_PLAN } from './rollPlan';
import { absencesOf } from './preflightRequest';

/** What happens to the storage, the VM and the next boot depends on the method. */
const OF_EVERY_DRAIN: Finding['topic'][] = ['lock', 'budget', 'pod', 'scheduling', 'health'];

/**
 * What blocks a rollout whichever methods its preview leads to: each node with another Talos or a new VM is drained. It finds
 * nothing in a cluster that needs a repair, which may pass these blockers, or if only the plan can choose the nodes.
 */
export async function findEarlyBlockers(
  stack: Stack,
  cluster: RolloutContext,
  { nodes, role, maxNodes, replace }: Pick<PlanOptions, 'nodes' | 'role'> & { maxNodes: number; replace: string[] },
): Promise<Finding[]> {
  const all = [...(cluster.machines?.sides.values() ?? [])];
  if (maxNodes < Infinity || cluster.causes?.length || all.some(({ isOut }) => isOut)) return [];
  const drained = all
    .filter(({ wanted }) => (nodes?.includes(wanted.name) ?? true) && wanted.role === (role ?? wanted.role))
    .filter(
      ({ wanted, live: { talos = wanted.release.talos } }) =>
        replace.includes(wanted.name) || talos !== wanted.release.talos,
    )
    .map(({ recorded }) => ({ node: recorded.node, talos: recorded.release.talos }));
  if (drained.length === 0) return [];
  const { findings } = await askPreflight(
    stack,
    { ...EMPTY_PLAN, ...absencesOf('drain', drained) },
    cluster,
    [],
    () => false,
  );
  return findings.filter(({ severity, topic }) => severity === 'blocker' && OF_EVERY_DRAIN.includes(topic));
}
