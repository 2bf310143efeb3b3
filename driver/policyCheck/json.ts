import type { PolicyCheck } from '../run/results';
import { whyOf } from '../show/reasons';
import { isBlocked, type PolicyReport } from './check';

export function reportJson(report: PolicyReport): PolicyCheck {
  const { stack, resources, changes, rollout, findings, postponed, passesAsRollout } = report;
  const nodes = rollout?.map((node) => {
    const { name, action, from, to } = node;
    return { name, action, from, to, why: whyOf(node) };
  });
  const ok = !isBlocked(report);
  return {
    ok,
    stack,
    resources,
    changes,
    findings,
    postponed,
    ...(nodes && { nodes }),
    ...(passesAsRollout && { passesAsRollout }),
  };
}
