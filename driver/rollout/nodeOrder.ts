import { takesEffect } from '@prox-ops/operations/methods/settings/differences';
import type { Stack } from '@pulumi/pulumi/automation';
import type { StackConfig } from '../../config/schema';
import type { StateEntry } from '../engine/deployment';
import { withEarlyDeletions } from '../plan/earlyDeletions';
import type { PlannedNode, RollPlan } from '../plan/plan';
import type { RolloutContext } from '../plan/rolloutContext';
import { changesSettings, withSettings } from '../plan/settings';
import { ownNodeLast } from './ownNode';
import { mayKeepVm, withStrategy, type StrategyOptions } from './strategy';

/** Adds what a preview does not show: the settings that change on each node, and which deletions must come first. */
export async function completePlan(
  stack: Stack,
  previewed: RollPlan,
  known: Pick<RolloutContext, 'config' | 'state'>,
  options: StrategyOptions,
): Promise<RollPlan> {
  const plan = await withSettings(stack, previewed, known, (node) => mayKeepVm(node, known.config, options));
  return withEarlyDeletions(plan, known.state.resources() as StateEntry[]);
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
  return withWatchTimes(provenOnce(ownNodeLast(withStrategy(nodes, config, options), options.ownNode), config), config);
}

/** A setting that only a boot can prove costs the first node of each role and variant a reboot, and no other. */
function provenOnce(nodes: PlannedNode[], config: StackConfig): PlannedNode[] {
  const proven = new Set<string>();
  return nodes.map((node) => {
    const { role, name, action, settings } = node;
    if (!settings || !changesSettings(node)) return node;
    const keyOf = (change: { name: string }): string => `${role} ${config.nodes[name]?.variant} ${change.name}`;
    const left = settings.configuration.filter((change) => !proven.has(keyOf(change)) || change.effect !== 'unproven');
    for (const change of left) proven.add(keyOf(change));
    if (action !== 'reboot' || settings.grows || left.some(takesEffect('unproven', 'next boot'))) return node;
    const method = left.some(takesEffect('new pods')) ? 'drain' : 'apply';
    return { ...node, action: method, settings: { ...settings, method } };
  });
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
