import { isDeepStrictEqual } from 'node:util';
import type { LiveNode } from './liveCluster';

/** Who has a setting: all nodes, those of a role, or one node. */
export type Owner = 'cluster' | LiveNode['role'] | `node ${string}`;

/**
 * Lists each setting once, for the largest group whose nodes all have it.
 * @param isOwn it stays with its node, also if that is the only one of its role.
 */
export function byOwner<T>(
  settings: Map<LiveNode, T[]>,
  isOwn: (setting: T, node: LiveNode) => boolean,
): Map<Owner, T[]> {
  const owners = new Map<Owner, T[]>();
  const nodes = [...settings.keys()];
  const hasWorkers = nodes.some(({ role }) => role === 'worker');
  for (const [node, own] of settings)
    for (const setting of own) {
      const isIn = (list: T[] = []): boolean => list.some((one) => isDeepStrictEqual(one, setting));
      const without = nodes.filter((other) => !isIn(settings.get(other)) || isOwn(setting, other));
      const group = without.length === 0 && hasWorkers ? 'cluster' : node.role;
      const owner: Owner = without.some(({ role }) => role === node.role) ? `node ${node.name}` : group;
      if (!isIn(owners.get(owner))) owners.set(owner, [...(owners.get(owner) ?? []), setting]);
    }
  return owners;
}

/** The path of a node in the stack file; undefined for a group. */
export function nodePath(owner: Owner): string[] | undefined {
  return owner.startsWith('node ') ? ['nodes', owner.slice('node '.length)] : undefined;
}
