import type { Difference } from '../../config/planner/differences';
import { planChanges, type PlanOptions } from '../../config/planner/planner';
import type { StackConfig } from '../../config/schema';
import type { PlannedNode } from '../../driver/plan/rollPlan';

export const BIOS: Difference = { kind: 'vm', path: 'bios', method: 'replace' };
export const MEMORY: Difference = { kind: 'vm', path: 'memory.dedicated', method: 'restart' };

/** What a planned node has if nothing is known about its VM. */
export const PLAIN = { vm: {}, againstNewVm: {}, unrecorded: {} };

/** A worker that Pulumi would replace. Its releases are among its differences. */
export function differing(change: Partial<PlannedNode> = {}): PlannedNode {
  const common = { name: 'w1', role: 'worker', vmId: 8004, action: 'replace', known: true } as const;
  const node = { ...common, ...PLAIN, from: 'v1.12.4', to: 'v1.12.5', urns: [], ...change };
  const { from, to, kubernetes, differences = [] } = node;
  const talos: Difference[] = from === undefined || from === to ? [] : [{ kind: 'talos', from, to }];
  return {
    ...node,
    differences: [...talos, ...(kubernetes ? [{ kind: 'kubernetes' as const, ...kubernetes }] : []), ...differences],
  };
}

/** @throws Error with what the planner finds impossible. */
export function changesOf(pending: PlannedNode[], config: StackConfig, options: PlanOptions): PlannedNode[] {
  const { nodes, impossible } = planChanges(pending, config, options);
  if (impossible.length > 0) throw new Error(impossible.join('\n'));
  return nodes;
}
