import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../config/schema';
import type { StateEntry } from '../engine/deployment';
import { readState } from '../engine/state';
import { withEarlyDeletions } from '../plan/earlyDeletions';
import { isOnlyDeleted, type PlannedNode, type RollPlan } from '../plan/plan';
import { changesSettings, withSettings } from '../plan/settings';
import { ownNodeLast } from './ownNode';
import { mayKeepVm, withStrategy, type StrategyOptions } from './strategy';

/** The plan with the settings that change on each node. */
export async function withMethods(
  stack: Stack,
  plan: RollPlan,
  config: StackConfig,
  options: StrategyOptions,
): Promise<RollPlan> {
  const withAll = await withSettings(stack, plan, config, (node) => mayKeepVm(node, config, options));
  if (!plan.inPlace.some(isOnlyDeleted)) return withAll;
  return withEarlyDeletions(withAll, (await readState(stack)).resources() as StateEntry[]);
}

/**
 * The changes of these nodes in the order of a rollout. A node may have several.
 * @param options.ownNode see `ownNodeLast`. @throws CommandError if the strategy is not possible.
 */
export function inOrder(
  nodes: PlannedNode[],
  config: StackConfig,
  options: StrategyOptions & { ownNode?: string | undefined },
): PlannedNode[] {
  return withWatchTimes(ownNodeLast(withStrategy(nodes, config, options), options.ownNode), config);
}

/** No checks run for a node that joins for the first time, or leaves for good. */
export function withWatchTimes(nodes: PlannedNode[], { rollout, nodes: known }: StackConfig): PlannedNode[] {
  const seen = new Set<string>();
  return nodes.map((node) => {
    if (node.action === 'add' || node.action === 'remove') return node;
    const change = changesSettings(node) ? 'settings' : (node.part ?? 'release');
    const kind = `${node.role} ${known[node.name]?.variant} ${change}`;
    const watch = seen.has(kind) ? rollout.watchTime : Math.max(rollout.firstWatchTime, rollout.watchTime);
    seen.add(kind);
    return { ...node, watch };
  });
}
