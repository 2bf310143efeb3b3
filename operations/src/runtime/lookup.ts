import { onceForEach } from './onceForEach.js';

/** The items of a list that have any of these keys, in the order of the list. */
export type Lookup<Base> = <Item extends Base>(list: readonly Item[], keys: readonly string[]) => Item[];

/** Each list is indexed at its first lookup, so it must not change afterwards. */
export function lookupBy<Base>(keysOf: (item: Base) => readonly string[]): Lookup<Base> {
  const indexOf = onceForEach((list: readonly Base[]) => {
    const index = new Map<string, number[]>();
    list.forEach((item, at) => keysOf(item).forEach((key) => index.get(key)?.push(at) ?? index.set(key, [at])));
    return index;
  });
  return <Item extends Base>(list: readonly Item[], keys: readonly string[]) => {
    const index = indexOf(list);
    const found: number[] = [];
    for (const key of keys) index.get(key)?.forEach((at) => found.push(at));
    if (keys.length > 1) found.sort((a, b) => a - b);
    return found.filter((at, place) => at !== found[place - 1]).map((at) => list[at] as Item);
  };
}
