import { z } from 'zod';
import type { ValueUnit } from './typed';

/** A shape without its default and its transformation. */
export function unwrap(shape: unknown): unknown {
  if (shape instanceof z.ZodPipe) return unwrap(shape.in instanceof z.ZodTransform ? shape.out : shape.in);
  const wraps = shape instanceof z.ZodOptional || shape instanceof z.ZodDefault || shape instanceof z.ZodPrefault;
  return wraps ? unwrap(shape.unwrap()) : shape;
}

/** The shape of a key or list item. */
export function partOf(outer: unknown, key: PropertyKey): unknown {
  const shape = unwrap(outer);
  if (shape instanceof z.ZodObject) return (shape.shape as Record<PropertyKey, unknown>)[key] ?? shape.def.catchall;
  if (shape instanceof z.ZodUnion) return shape.options.map((option) => partOf(option, key)).find(Boolean);
  if (shape instanceof z.ZodRecord) return shape.valueType;
  return shape instanceof z.ZodArray ? shape.element : undefined;
}

/** The keys that a shape knows. */
export function keysOf(outer: unknown): string[] {
  const shape = unwrap(outer);
  if (shape instanceof z.ZodUnion) return shape.options.flatMap(keysOf);
  return shape instanceof z.ZodObject ? Object.keys(shape.shape) : [];
}

/** The unit that the description of a key names. @param outer for a list item, which has no description. */
export function unitOf(shape: unknown, outer?: ValueUnit): ValueUnit | undefined {
  const description = shape instanceof z.ZodType ? shape.description : undefined;
  if (description === undefined) return outer;
  return /\b(MiB|GiB|[Ss]econds)\b/.exec(description)?.[0].replace('S', 's') as ValueUnit | undefined;
}
