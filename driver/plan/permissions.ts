import { effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';
import { allows, type Harm, NOTHING, type NodePermission } from '@prox-ops/operations/runtime/contract/permission';
import type { ResourceChange } from '../engine/pulumi/changes';
import type { Permissions } from '../engine/pulumi/engine';
import { VM_TYPE } from '../engine/state/state';
import type { PlannedNode, Preview } from './rollPlan';

/** What a run may do to each node once this plan is confirmed. */
export function permissionsOf({
  nodes,
  remaining,
  changes,
}: Pick<Preview, 'nodes' | 'remaining' | 'changes'>): Permissions {
  const resources = Map.groupBy(changes, ({ node }) => node);
  return combinePermissions(
    ...nodes.map((node) => ({ [node.name]: ofChange(node, resources.get(node.name)) })),
    ...remaining.map((change) =>
      permissionsUpTo([change.node ?? []].flat(), isNewOrGone(change) ? 'delete' : 'configure'),
    ),
  );
}

/** The plan of a node that is half built or half replaced has only the part that is left. */
function ofChange({ action, forced }: PlannedNode, resources: ResourceChange[] = []): NodePermission {
  const mayLoseVm = forced !== undefined || resources.some((one) => isNewOrGone(one) || isDeleted(one));
  const isResumed = effectsOf({ action }).vm === 'created' && mayLoseVm;
  const { harm: upTo, inRollback } = effectsOf({ action: isResumed ? 'replace' : action });
  return { upTo, ...(inRollback && { inRollback }) };
}

function isNewOrGone({ type, ops }: ResourceChange): boolean {
  return type === VM_TYPE && ops.some((op) => op !== 'same' && op !== 'update');
}

function isDeleted({ ops }: ResourceChange): boolean {
  return ops.includes('delete-replaced');
}

export function permissionsUpTo(nodes: readonly string[], upTo: Harm): Permissions {
  return Object.fromEntries(nodes.map((name) => [name, { upTo }]));
}

/** For nodes that an earlier run has left out of service. Reverting its change may need a drain and a reboot. */
export function toRestore(nodes: readonly string[]): Permissions {
  return permissionsUpTo(nodes, 'stop');
}

/** Allows what any of them allows. */
export function combinePermissions(...all: Permissions[]): Permissions {
  const sum: Permissions = {};
  for (const [name, next] of all.flatMap((one) => Object.entries(one))) {
    const known = sum[name] ?? NOTHING;
    sum[name] = allows(known, next.upTo) ? { ...next, ...known } : { ...known, ...next };
  }
  return sum;
}

/** Whether a plan needs only what was confirmed. */
export function needsOnlyConfirmed(needed: Permissions, confirmed: Permissions): boolean {
  return Object.entries(needed).every(([name, { upTo }]) => allows(confirmed[name] ?? NOTHING, upTo));
}

/** @param change returns the new permission of a node. */
export function eachPermission(
  permissions: Permissions,
  change: (permission: NodePermission, node: string) => NodePermission,
): Permissions {
  return Object.fromEntries(Object.entries(permissions).map(([name, one]) => [name, change(one, name)]));
}
