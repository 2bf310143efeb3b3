import { settingSubject } from '@prox-ops/operations/preflight/lostSettings';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import { nodeSubject, subjectOn } from '@prox-ops/operations/workloads/accepted';
import { changesSettings, isDrained } from '../../../config/planner/change';
import { type Difference, ofKind } from '../../../config/planner/differences';
import type { StackConfig } from '../../../config/schema';
import type { PlannedNode } from '../rollPlan';
import { SIZES } from './byHand';
import type { Comparison } from './compare';
import { type Drift, isByHand } from './drift';
import { handFinding } from './findings';

/** Whether the user has asked a rollout to undo this change by hand. */
export function isAcceptedLoss({ rollout }: StackConfig, { node, of, setting }: Drift): boolean {
  const isPossible = of !== 'host' && of !== 'power';
  return isPossible && (rollout.acceptMissing ?? []).includes(subjectOn(node, settingSubject(setting)));
}

/** The changes by hand that stay. They block a run that would undo them. @param changes of this run. */
export function findingsOfPlan(config: StackConfig, { drifts, sides }: Comparison, changes: PlannedNode[]): Finding[] {
  return drifts.filter(isByHand).flatMap((drift) => {
    const { node, of } = drift;
    const own = changes.filter(({ name }) => name === node);
    if (isAcceptedLoss(config, drift) && own.length > 0) return [];
    if (of !== 'power') return handFinding(drift, wouldUndo(own, drift));
    // Its new VM is the way out.
    if (own.some(({ action }) => action === 'replace')) return [];
    // Once Kubernetes has noticed it, the preflight has its own blocker.
    const isUnnoticed =
      sides.get(node)?.live.isReady === true && !config.rollout.acceptMissing?.includes(nodeSubject(node));
    return handFinding(drift, isUnnoticed && changes.some((one) => isDrained(one) && one.action !== 'add'));
  });
}

/** The comparison with a node's next machine finds the other losses. @param changes of its node. */
function wouldUndo(changes: PlannedNode[], { of, setting }: Drift): boolean {
  const differences = changes.flatMap((change) => change.differences);
  const has = (...kinds: Difference['kind'][]): boolean => differences.some(({ kind }) => kinds.includes(kind));
  if (of === 'hardware') return SIZES.includes(setting) && ofKind(differences, 'vm').some(({ sizes }) => sizes);
  if (of !== 'release') return false;
  if (setting === 'talos') return has('talos', 'schematic') || changes.some(({ action }) => action === 'replace');
  return has('setting') || !changes.every(changesSettings);
}
