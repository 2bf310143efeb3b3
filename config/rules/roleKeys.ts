import { z } from 'zod';
import { sharedKeys } from '../shapes/nodes';
import { isMapping, listOf, mapping, valueAt, type Mapping } from '../reading/values';

/** The others describe a VM. */
const OF_ANY_MACHINE = ['variant', 'labels', 'taints'];

/**
 * Gives each node the keys of its role. Its own value wins, also within a mapping, and lists are joined. A wrong value of a
 * role is left out, so that it is reported once.
 */
export function inheritFromRoles({ roles, nodes }: Mapping): void {
  for (const node of Object.values(mapping(nodes)).map(mapping))
    for (const [key, shape] of Object.entries(sharedKeys)) {
      const [shared, own] = [valueAt(roles, [String(node['role']), key]), node[key]];
      const applies = node['metal'] === undefined || OF_ANY_MACHINE.includes(key);
      if (shared === undefined || !applies || !z.safeParse(shape, shared).success) continue;
      if (isMapping(shared) && isMapping(own)) node[key] = { ...shared, ...own };
      else if (Array.isArray(shared) && Array.isArray(own))
        node[key] = [...listOf(shared), ...listOf(own).filter((one) => !shared.includes(one))];
      else node[key] = own ?? shared;
    }
}
