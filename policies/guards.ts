import type { Settings } from '@prox-ops/operations/runtime/contract/contract';
import { checkException } from '../config/values/exceptions';
import { resourcePolicy } from './support/define';
import { nodeNameOf } from './support/nodes';
import { EVACUATION, HEALTH_GATE } from './support/types';

export const noDisabledGuard = resourcePolicy(
  'no-disabled-guard',
  'A guard that is off stays off, and the next rollout deletes the data that it protected.',
  [EVACUATION, HEALTH_GATE],
  ({ resource, settings, report }) => {
    const ofStep = (resource.props.settings ?? {}) as Partial<Settings>;
    const { exceptions, minimumHealthPasses = 1 } = settings;
    const name = nodeNameOf(resource);
    for (const { guard, problem } of disabled(resource.type, ofStep, minimumHealthPasses)) {
      const verdict = checkException(exceptions, guard);
      if (verdict.excused) continue;
      report(
        `${name}: ${problem} and ${verdict.hint}. Change it in the stack file, or add an exception with ` +
          'reason, name and last day under no-disabled-guard.exceptions in the policy configuration.',
      );
    }
  },
);

function disabled(type: string, settings: Partial<Settings>, minimum: number): { guard: string; problem: string }[] {
  const problems: { guard: string; problem: string }[] = [];
  if (type === EVACUATION && settings.linstorGuardEnabled === false)
    problems.push({
      guard: 'linstor',
      problem: 'A replacement could delete the last copy of a volume, because linstor.guardEnabled is false',
    });
  const { healthPasses } = settings;
  if (type === HEALTH_GATE && healthPasses !== undefined && healthPasses < minimum)
    problems.push({
      guard: 'health',
      problem: `An unstable node could count as healthy, because rollout.healthPasses is ${healthPasses} instead of at least ${minimum}`,
    });
  return problems;
}
