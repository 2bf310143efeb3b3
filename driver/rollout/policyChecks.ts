import { OWN_PACK } from '../engine/policyPacks';
import { planRoll, type PlannedNode } from '../plan/plan';
import { contextOf, type ReplacementOptions } from './update';
import { planPorts } from '../plan/ports';

/** From this many nodes on, another preview is faster than running the policies in the update of each node. */
const WORTH_A_PREVIEW = 3;

/**
 * Leaves out our own pack, which takes a fifth of an update's time to load, when it has checked these nodes in a preview of
 * this run. It runs again when that preview had unknown values, or when the program or the stack's files have changed
 * since.
 */
export function policyPacksFor(options: ReplacementOptions, nodes: PlannedNode[]): string[] {
  const { policyPacks = [] } = options;
  const again = nodes.some(({ known }) => !known) || hasChanged(options);
  return again ? policyPacks : policyPacks.filter((pack) => pack !== OWN_PACK);
}

/**
 * Checks nodes whose VMs had unknown properties in the plan, like the id of a new schematic. They are known once the
 * templates exist, so one preview can check all nodes. @throws CommandError when a policy refuses a change.
 */
export async function checkUnknownNodes(
  options: ReplacementOptions,
  nodes: PlannedNode[],
  plan = planRoll,
): Promise<PlannedNode[]> {
  const { stack, policyPacks = [] } = options;
  const unknown = nodes.filter(({ known }) => !known);
  if (unknown.length < WORTH_A_PREVIEW || !policyPacks.includes(OWN_PACK) || hasChanged(options)) return nodes;
  const { nodes: checked } = await plan(stack, contextOf(options), policyPacks);
  const known = new Set(checked.filter((node) => node.known).map(({ name }) => name));
  return nodes.map((node) => (known.has(node.name) ? { ...node, known: true } : node));
}

function hasChanged({ stack, planDigest: planned }: ReplacementOptions): boolean {
  return planned !== planPorts(stack).planDigest(stack);
}
