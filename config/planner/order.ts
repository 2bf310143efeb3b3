import { watchTimes } from '@prox-ops/operations/runtime/time/watchTimes';
import type { StackConfig } from '../schema';
import { settingsAction, type PlannerChange } from './change';
import { differencesOfKind } from './differences';
import {
  changesSettings,
  isDrained,
  effectsOf,
  isVmGone,
  partOf,
  keepsRelease,
  changesMembers,
} from '@prox-ops/operations/runtime/contract/nodeChange';

/** @param changes with control planes first. */
export function sortChanges<T extends PlannerChange>(changes: T[]): T[] {
  const settings = settingsOrder(changes.filter(changesSettings));
  const gone = changes.filter((change) => isVmGone(change) && effectsOf(change).vm !== 'kept');
  const releases = changes.filter((change) => !changesSettings(change) && !gone.includes(change));
  const last = releases.filter((change) => !keepsRelease(change));
  const servers = last.filter(({ action, role }) => action === 'kubernetes' && role === 'controlplane');
  // A control plane that gets a new VM has its old API server until then.
  const lastNewVm = last.findLastIndex(({ role, action }) => role === 'controlplane' && action !== 'kubernetes');
  const waiting = last.slice(0, lastNewVm + 1).filter(({ action }) => action === 'kubernetes');
  return [
    // No healthy node leaves while these are missing.
    ...gone,
    // A new release may need its settings.
    ...[...settings, ...releases].filter(keepsRelease),
    // No kubelet may ever be newer than an API server.
    ...servers.map((change): T => ({ ...change, part: 'control plane' })),
    ...last.slice(0, lastNewVm + 1).filter((change) => !waiting.includes(change)),
    ...waiting,
    ...last.slice(lastNewVm + 1),
    // The settings of other nodes do not keep a broken node from its replacement.
    ...settings.filter((change) => !keepsRelease(change)),
  ];
}

/**
 * Lets removed and added control planes take turns, so that etcd never lacks more than one member. A removal may come first,
 * because a small host has no room for both VMs.
 */
export function exchangedInTurn<T extends PlannerChange>(changes: T[]): T[] {
  const left = [...changes];
  const due = (wanted: T['action']): T[] =>
    left.filter(({ role, action }) => role === 'controlplane' && action === wanted);
  if (due('remove').length === 0) return changes;
  return changes.flatMap(() => {
    const [added] = due('add').length > due('remove').length ? due('add') : [];
    return left.splice(added ? left.indexOf(added) : 0, 1);
  });
}

/** A mistake costs less on a worker. But workers follow the control planes to another endpoint. */
function settingsOrder<T extends PlannerChange>(changes: T[]): T[] {
  const workers = changes.filter(({ role }) => role === 'worker');
  const settings = workers.flatMap(({ differences }) => differencesOfKind(differences, 'setting'));
  if (settings.some(({ name }) => name === 'cluster.controlPlane.endpoint')) return changes;
  return [...workers, ...changes.filter(({ role }) => role !== 'worker')];
}

/** Moves the driver's own node to the end of its role, so that all others are finished when the driver has to leave it. */
export function ownNodeLast<T extends PlannerChange>(nodes: T[], own: string | undefined): T[] {
  const ours = nodes.filter((node) => node.name === own && isDrained(node));
  const [first] = ours;
  // The changes of one node keep their order.
  if (!first || nodes.some(({ name, action }) => name === own && action === 'kubernetes')) return nodes;
  const others = nodes.filter((node) => !ours.includes(node));
  const after = others.findLastIndex(({ role }) => role === first.role) + 1;
  const at = after > 0 ? after : nodes.indexOf(first);
  return [...others.slice(0, at), ...ours, ...others.slice(at)];
}

/** The first node of each role and variant is watched longer, and only that one reboots to prove a setting. */
export function firstOfEachKind<T extends PlannerChange>(changes: T[], { rollout, nodes }: StackConfig): T[] {
  const [watchOf, proven] = [watchTimes(rollout), new Set<string>()];
  return changes.map((change) => {
    const { name, role, differences } = change;
    // No checks run for a node that joins for the first time, or leaves for good.
    if (changesMembers(change)) return change;
    const kind = `${role} ${nodes[name]?.variant}`;
    if (!changesSettings(change)) return { ...change, watch: watchOf(`${kind} ${partOf(change) ?? 'release'}`) };
    const unproven = differencesOfKind(differences, 'setting').filter(({ effect }) => effect === 'unproven');
    const left = differences.filter((one) => !unproven.some((own) => own === one && proven.has(`${kind} ${own.name}`)));
    for (const one of unproven) proven.add(`${kind} ${one.name}`);
    return { ...change, action: settingsAction(left), watch: watchOf(kind) };
  });
}
