import { pick } from 'es-toolkit/object/pick';
import type { PolicyCheck } from '../run/results';
import { whyOf } from '../show/reasons';
import { isBlocked, type PolicyReport } from './check';

export function reportJson(report: PolicyReport): PolicyCheck {
  const { rollout, passesAsRollout } = report;
  const nodes = rollout?.map((node) => ({ ...pick(node, ['name', 'action', 'from', 'to']), why: whyOf(node) }));
  return {
    ok: !isBlocked(report),
    ...pick(report, ['stack', 'resources', 'changes', 'findings', 'postponed']),
    ...(nodes && { nodes }),
    ...(passesAsRollout && { passesAsRollout }),
  };
}
