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

/** `10GB`, `1.5 TiB`, or a number of bytes. 0 for anything else, which talosctl validates later. */
export function bytesOf(size: unknown): number {
  const [, number = '0', unit = '', binary] = /^([\d.]+) *(?:([kmgtp])(i)?)?b?$/i.exec(String(size)) ?? [];
  const power = unit === '' ? 0 : 'kmgtp'.indexOf(unit.toLowerCase()) + 1;
  return (Number(number) || 0) * (binary ? 1024 : 1000) ** power;
}
