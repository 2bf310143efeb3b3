/** The items of a list that have any of these keys, in the order of the list. */
export type Lookup<Base> = <Item extends Base>(list: readonly Item[], keys: readonly string[]) => Item[];

/** Each list is indexed at its first lookup, so it must not change afterwards. */
export function lookupBy<Base>(keysOf: (item: Base) => readonly string[]): Lookup<Base> {
  const indexes = new WeakMap<readonly Base[], Map<string, number[]>>();
  return <Item extends Base>(list: readonly Item[], keys: readonly string[]) => {
    const index = indexes.get(list) ?? new Map<string, number[]>();
    if (!indexes.has(list)) {
      indexes.set(list, index);
      for (const [at, item] of list.entries())
        for (const key of new Set(keysOf(item))) if (!index.get(key)?.push(at)) index.set(key, [at]);
    }
    let found: number[] = [];
    for (const key of keys) found = found.concat(index.get(key) ?? []);
    return (found.length > 1 ? [...new Set(found)].sort((a, b) => a - b) : found).map((at) => list[at] as Item);
  };
}
