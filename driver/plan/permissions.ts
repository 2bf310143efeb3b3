import type { Action } from '@prox-ops/operations/preflight/action';
import { allows, type Harm, NOTHING, type Permission } from '@prox-ops/operations/runtime/permission';
import { isDeepStrictEqual } from 'node:util';
import { ofKind } from '../../config/planner/differences';
import { propertyOf } from '../../config/planner/vmProperties';
import type { Change } from '../engine/changes';
import type { Permissions } from '../engine/engine';
import { VM_TYPE } from '../engine/state';
import { groupedBy } from '../run/format';
import type { PlannedNode, RollPlan } from './rollPlan';

const OF_ACTION: Record<Action, Permission> = {
  apply: { upTo: 'configure' },
  kubernetes: { upTo: 'configure' },
  // The machine may have booted with the settings that are taken back.
  drain: { upTo: 'drain', inRollback: 'stop' },
  reboot: { upTo: 'stop' },
  restart: { upTo: 'stop' },
  upgrade: { upTo: 'stop' },
  add: { upTo: 'stop' },
  finish: { upTo: 'stop', inRollback: 'delete' },
  replace: { upTo: 'delete' },
  'roll back': { upTo: 'delete' },
  remove: { upTo: 'delete' },
};

/** `pending` has all differences of a node, also those that need no method. */
type Plan = Pick<RollPlan, 'nodes' | 'remaining' | 'changes'> & { pending?: PlannedNode[] };

/** What a run may do to each node once this plan is confirmed. */
export function permissionsOf({ nodes, remaining, changes = [], pending = nodes }: Plan): Permissions {
  const resources = groupedBy(changes, ({ node }) => node);
  const planned = combined(
    ...nodes.map((node) => ({ [node.name]: ofChange(node, resources.get(node.name)) })),
    ...remaining.map((change) => permitting([change.node ?? []].flat(), isNewOrGone(change) ? 'delete' : 'configure')),
  );
  for (const vm of changes.filter(({ type, urn }) => type === VM_TYPE && !remaining.some((one) => one.urn === urn))) {
    if (vm.node === undefined) continue;
    const own = planned[vm.node] ?? NOTHING;
    const node = pending.find(({ name }) => name === vm.node);
    // A new VM has everything as in the stack file.
    const keeps = allows(own, 'delete') || own.inRollback === 'delete' ? [] : unplannedProperties(vm, node);
    if (keeps.length > 0) planned[vm.node] = { ...own, keeps };
  }
  return planned;
}

/** The plan of a node that is half built or half replaced has only the part that is left. */
function ofChange({ action, forced }: PlannedNode, resources: Change[] = []): Permission {
  const mayLoseVm = forced !== undefined || resources.some((one) => isNewOrGone(one) || isDeleted(one));
  return OF_ACTION[(action === 'add' || action === 'finish') && mayLoseVm ? 'replace' : action];
}

function isNewOrGone({ type, ops }: Change): boolean {
  return type === VM_TYPE && ops.some((op) => op !== 'same' && op !== 'update');
}

function isDeleted({ ops }: Change): boolean {
  return ops.includes('delete-replaced');
}

/** They follow the node's release, host and method, so the plan has no difference for them. */
const FOLLOWING = ['description', 'clone', 'nodeName', 'started'];

/** The provider would undo a change by hand that it has read into the state. */
function unplannedProperties({ paths = [], before = {}, after = {} }: Change, node?: PlannedNode): string[] {
  const planned = ofKind(node?.differences ?? [], 'vm').map(({ path }) => propertyOf(path));
  const following = FOLLOWING.filter((key) => key !== 'description' || !isDeepStrictEqual(before[key], after[key]));
  return [...new Set(paths.map(propertyOf))].filter((key) => ![...planned, ...following, '__meta'].includes(key));
}

export function permitting(nodes: readonly string[], upTo: Harm): Permissions {
  return Object.fromEntries(nodes.map((name) => [name, { upTo }]));
}

/** For nodes that an earlier run has left out of service. Taking its change back may need a drain and a reboot. */
export function toRestore(nodes: readonly string[]): Permissions {
  return permitting(nodes, 'stop');
}

/** Allows what any of them allows. */
export function combined(...all: (Permissions | undefined)[]): Permissions {
  const sum: Permissions = {};
  for (const [name, next] of all.flatMap((one) => Object.entries(one ?? {}))) {
    const known = sum[name] ?? NOTHING;
    sum[name] = allows(known, next.upTo) ? { ...next, ...known } : { ...known, ...next };
  }
  return sum;
}

/** Whether a plan needs no more than was confirmed. */
export function isWithin(needed: Permissions, confirmed: Permissions): boolean {
  return Object.entries(needed).every(([name, { upTo }]) => allows(confirmed[name] ?? NOTHING, upTo));
}

/** @param change returns the new permission of a node. */
export function eachPermission(
  permissions: Permissions | undefined,
  change: (permission: Permission, node: string) => Permission,
): Permissions {
  return Object.fromEntries(Object.entries(permissions ?? {}).map(([name, one]) => [name, change(one, name)]));
}
