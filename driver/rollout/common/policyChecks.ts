import { OWN_PACK } from '../../engine/policyPacks';
import type { PlannedNode } from '../../plan/rollPlan';
import type { ChangeOptions } from './update';
import { planPorts } from '../../plan/ports';

/**
 * Leaves out our own pack, which takes a fifth of an update's time to load, when it has checked these nodes in a preview of
 * this run. It runs again when that preview had unknown values, or when the program or the stack's files have changed
 * since.
 */
export function policyPacksFor(options: ChangeOptions, nodes: PlannedNode[]): string[] {
  const { stack, planDigest, policyPacks = [] } = options;
  const again = nodes.some(({ known }) => !known) || planDigest !== planPorts(stack).planDigest(stack);
  return again ? policyPacks : policyPacks.filter((pack) => pack !== OWN_PACK);
}
