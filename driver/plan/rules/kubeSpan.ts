import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { withSetting } from '@prox-ops/operations/runtime/findings/remedy';
import { command, person, withText } from '@prox-ops/operations/runtime/findings/ways';
import type { PlannerChange } from '../../../config/planner/change';
import { needNewVm, planChanges } from '../../../config/planner/planner';
import type { StackConfig } from '../../../config/schema';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

const { warning } = findingsAbout('node');

/** Seconds for a node to join, if it must wait for the old entry in the discovery service to expire. */
const OUTLASTS_OLD_ENTRY = 2400;

/** For nodes in KubeSpan that get a new VM although the planner would rather keep theirs. @param nodes that are replaced. */
export function kubeSpanFindings(config: StackConfig, nodes: readonly PlannerChange[]): Finding[] {
  const wait =
    config.rollout.nodeReadyTimeout >= OUTLASTS_OLD_ENTRY
      ? 'The run waits long enough for that.'
      : `To wait that long: ${withSetting(`rollout.nodeReadyTimeout=${OUTLASTS_OLD_ENTRY}`)}`;
  return nodes
    .filter(({ againstNewVm }) => againstNewVm.hasKubeSpan)
    .map((node) =>
      warning('kubespan-stale-entry', {
        node: node.name,
        object: 'KubeSpan',
        message: `The new VM of ${node.name} may be cut off from KubeSpan for up to 30 minutes, because Talos' discovery service still lists the old machine with the same address.`,
        next: canKeepVm(config, node)
          ? withText(command('keep its VM', 'roll', '--strategy', 'in-place', '--nodes', node.name), wait)
          : person(wait),
      }),
    );
}

function canKeepVm(config: StackConfig, node: PlannerChange): boolean {
  if (node.action !== 'replace' || isVmGone(node) || needNewVm(node).length > 0) return false;
  return planChanges([node], config, { strategy: 'in-place' }).impossible.length === 0;
}
