import type { PlannedNode } from '../plan/rollPlan';
import { whyOf } from '../show/reasons';
import type { PolicyReport } from './check';

/** These fields are the same as in `plan --json`. */
type NodeJson = Pick<PlannedNode, 'name' | 'action' | 'from' | 'to'> & { why: string[] };

type ReportJson = Omit<PolicyReport, 'rollout'> & { nodes?: NodeJson[] };

export function reportJson({ rollout, ...report }: PolicyReport): ReportJson {
  const nodes = rollout?.map((node) => {
    const { name, action, from, to } = node;
    return { name, action, from, to, why: whyOf(node) };
  });
  return { ...report, ...(nodes && { nodes }) };
}
