import { maxBy } from 'es-toolkit/array/maxBy';
import { omitBy } from 'es-toolkit/object/omitBy';
import type { Mapping } from '../../../config/reading/values';

/** The values PREFIX0, PREFIX1 ... in the order of their numbers. */
export function numberedValues<T>(config: Record<string, T>, prefix: string): { key: string; value: T }[] {
  return Object.entries(config)
    .filter(([key]) => key.startsWith(prefix) && /^\d+$/.test(key.slice(prefix.length)))
    .sort(([left], [right]) => Number(left.slice(prefix.length)) - Number(right.slice(prefix.length)))
    .map(([key, value]) => ({ key, value }));
}

/** The most common value; the first one if there are several. */
export function mostCommon<T>(values: T[]): T | undefined {
  const groups = [...Map.groupBy(values, (value) => JSON.stringify(value)).values()];
  return maxBy(groups, ({ length }) => length)?.[0];
}

/** Without the keys that have no value, or an empty list or mapping. */
export function withoutEmptyValues(values: Mapping): Mapping {
  return omitBy(values, (value) => ['{}', '[]'].includes(JSON.stringify(value ?? {})));
}
