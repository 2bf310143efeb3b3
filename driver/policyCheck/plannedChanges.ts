import { isTouched, type ResourceChange } from '../engine/pulumi/changes';
import { VM_TYPE } from '../engine/state/state';
import type { PlannedNode, Preview } from '../plan/rollPlan';
import type { PolicyCheck } from '../run/results';
import { effectsOf, isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

export const ACTIONS = ['replace', 'delete', 'create', 'update', 'other'] as const;

/** The pending change of a resource. `type` is like `NodeReady`, and `paths` are the properties that change. */
export type PlannedChange = PolicyCheck['changes'][number] & { action: (typeof ACTIONS)[number] };

/** One entry for each changed resource. Ignores components and the stack, which only group resources. */
export function plannedChanges(changes: ResourceChange[]): PlannedChange[] {
  const real = changes.filter(({ type }) => type !== 'pulumi:pulumi:Stack' && !/^prox-ops:/.test(type));
  return real.map((change) => {
    const action = actionOf(change);
    const paths = action === 'update' || action === 'replace' ? (change.paths ?? []) : [];
    const type = change.type.split(/[:/]/).at(-1) ?? change.type;
    return { action, urn: change.urn, type, name: change.name, node: change.node, paths };
  });
}

function actionOf({ ops }: ResourceChange): PlannedChange['action'] {
  const has = (pattern: RegExp) => ops.some((op) => pattern.test(op));
  if (has(/replace/)) return 'replace';
  if (has(/^create/)) return 'create';
  if (has(/^delete/)) return 'delete';
  return has(/^update/) ? 'update' : 'other';
}

/**
 * The changes of a preview, as a rollout makes them. Pulumi would replace a VM that a rollout upgrades or restarts, and would
 * keep one whose new settings need a new disk. A node that the planner has left out does not change at all.
 */
export function asRolledOut(
  changes: ResourceChange[],
  plan: Pick<Preview, 'nodes' | 'prepare' | 'remaining'>,
): ResourceChange[] {
  const others = new Set([...plan.prepare, ...plan.remaining].map(({ urn }) => urn));
  const made = changes.flatMap((change) => {
    const planned = plan.nodes.filter(({ name }) => name === change.node);
    if (planned.length > 0) return withMethod(change, planned);
    return others.has(change.urn) ? change : [];
  });
  return made.filter(isTouched);
}

function withMethod(change: ResourceChange, planned: PlannedNode[]): ResourceChange {
  const isReplaced = change.ops.some((op) => op.includes('replace'));
  if (planned.every((one) => effectsOf(one).vm === 'kept')) return isReplaced ? { ...change, ops: ['update'] } : change;
  const getsNewVm = planned.some((one) => one.action === 'replace' || (isVmGone(one) && one.action !== 'remove'));
  return getsNewVm && change.type === VM_TYPE ? { ...change, ops: ['replace'] } : change;
}
