import type { PreflightReport } from '../../../driver/plan/preflightReport';
import { EMPTY_PLAN, type Plan, type PlannedNode } from '../../../driver/plan/rollPlan';
import { PLAIN } from '../../support/planner';

export const PREFLIGHT: PreflightReport = { blockers: [], warnings: [], replicas: {}, storage: {}, expected: {} };

/** A worker that is replaced, unless `more` says otherwise. */
export function plannedNode(name: string, more: Partial<PlannedNode> = {}): PlannedNode {
  const change = { action: 'replace', from: 'v1.11.3', to: 'v1.12.4' } as const;
  return { name, role: 'worker', vmId: 8004, ...change, ...PLAIN, differences: [], urns: [], known: true, ...more };
}

export function planOf(...nodes: PlannedNode[]): Plan {
  return { ...EMPTY_PLAN, nodes };
}
