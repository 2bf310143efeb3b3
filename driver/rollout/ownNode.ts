import { proxOps } from '@prox-ops/operations/runtime/remedy';
import type { PlannedNode } from '../plan/plan';
import { OWN_NODE } from '../run/choices';
import { Blocked } from '../run/exit';

/** The node that the driver itself runs on. Undefined outside the cluster. */
export function ownNode(environment: Readonly<Record<string, string | undefined>> = process.env): string | undefined {
  const name = environment[OWN_NODE];
  return name === '' ? undefined : name;
}

/** @throws CommandError when a command would take the node out of service that the driver runs on. */
export function refuseOwnNode(node: string, command: string): void {
  if (node !== ownNode()) return;
  throw new Blocked(
    `Nothing was changed, because this command runs on ${node} itself (${OWN_NODE}). ` +
      `Run it on another node: ${proxOps(`${command} ${node}`)}`,
  );
}

/**
 * Moves the driver's own node to the end of its role, so that all others are finished when the driver has to leave it.
 */
export function ownNodeLast(nodes: PlannedNode[], own: string | undefined): PlannedNode[] {
  const ours = nodes.filter((node) => node.name === own && isDrained(node));
  const [first] = ours;
  // The changes of one node keep their order.
  if (!first || nodes.some(({ name, action }) => name === own && action === 'kubernetes')) return nodes;
  const others = nodes.filter((node) => !ours.includes(node));
  const after = others.findLastIndex(({ role }) => role === first.role) + 1;
  const at = after > 0 ? after : nodes.indexOf(first);
  return [...others.slice(0, at), ...ours, ...others.slice(at)];
}

/** Whether the change evicts the node's pods, and the driver with them. A Kubernetes update and `apply` do not. */
export function isDrained({ action }: PlannedNode): boolean {
  return action !== 'kubernetes' && action !== 'apply';
}
