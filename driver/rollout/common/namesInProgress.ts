import { ORPHAN_STEP } from '@prox-ops/operations/lease/leaseDecision';
import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';

/** What earlier runs have left out of service. Only the lease shows a change in place. */
export function namesInProgress(lease: RolloutLease | undefined, halfReplaced: string[] = []): string[] {
  const held = (lease?.inProgress ?? []).filter(({ step }) => step !== ORPHAN_STEP);
  return [...new Set([...held.map(({ node }) => node), ...halfReplaced])];
}
