/** Values of a file whose shape is not checked yet. */
export type Mapping = Record<string, unknown>;

export function isMapping(value: unknown): value is Mapping {
  return value !== null && typeof value === 'object' && !Array.isArray(value);
}

/** Empty for everything but a mapping. */
export function mapping(value: unknown): Mapping {
  return isMapping(value) ? value : {};
}

export function valueAt(value: unknown, at: readonly PropertyKey[]): unknown {
  return at.reduce<unknown>(
    (inner, key) =>
      inner !== null && typeof inner === 'object' ? (inner as Record<PropertyKey, unknown>)[key] : undefined,
    value,
  );
}

/** A copy with one value set, or removed if it is undefined. */
export function withValueAt(whole: unknown, [key, ...rest]: readonly string[], value: unknown): unknown {
  if (key === undefined) return value;
  const copy = { ...mapping(whole), [key]: withValueAt(mapping(whole)[key], rest, value) };
  if (copy[key] === undefined) delete copy[key];
  return copy;
}
