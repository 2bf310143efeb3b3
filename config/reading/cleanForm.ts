import { isIPv6 } from 'node:net';
import { z } from 'zod';
import { shortForm } from '../values/ip';
import { keysOf, partOf, unitOf, unwrap } from './shapeParts';
import { amountIn, withV, wordAmong, type ValueUnit } from './typed';
import { isMapping, type Mapping } from './values';

/**
 * Turns what was typed into the form that a shape accepts, if its meaning is certain. A valid value is never changed, and
 * neither is one without a valid form, so that the message shows what was typed.
 */
export function cleanForm(outer: unknown, value: unknown, outerUnit?: ValueUnit): unknown {
  if (!(outer instanceof z.ZodType) || accepts(outer, value)) return value;
  // A key that was typed without a value gets its default. If the key has no default, the null stays and is refused:
  // the user may have meant to leave the section out, or to have it with no settings.
  if (value === null) return outer.safeParse(undefined).data === undefined ? null : undefined;
  const shape = unwrap(outer);
  const unit = unitOf(outer, outerUnit);
  if (shape instanceof z.ZodObject || shape instanceof z.ZodRecord)
    return isMapping(value) ? cleanMapping(shape, value, unit) : value;
  if (shape instanceof z.ZodArray && Array.isArray(value))
    return value.map((item) => cleanForm(shape.element, item, unit));
  return otherForms(shape, value, unit).find((form) => form !== undefined && accepts(outer, form)) ?? value;
}

function accepts(shape: z.core.$ZodType, value: unknown): boolean {
  return z.safeParse(shape, value).success;
}

function cleanMapping(shape: unknown, value: Mapping, unit: ValueUnit | undefined): Mapping {
  const missing = keysOf(shape).filter((key) => !(key in value));
  const entries = Object.entries(value).map(([typed, inner]): [string, unknown] => {
    const meant = wordAmong(typed, missing);
    const key = meant !== undefined && wordAmong(meant, Object.keys(value)) === typed ? meant : typed;
    return [key, cleanForm(partOf(shape, key), inner, unit)];
  });
  return Object.fromEntries(entries.filter(([, inner]) => inner !== undefined));
}

function otherForms(shape: unknown, value: unknown, unit: ValueUnit | undefined): unknown[] {
  if (shape instanceof z.ZodUnion)
    return [...shape.options.map((option) => cleanForm(option, value, unit)), ...textForms(value)];
  if (shape instanceof z.ZodArray)
    return [itemsOf(shape.element, value)?.map((item) => cleanForm(shape.element, item, unit))];
  if (typeof value === 'object') return [];
  const scalar = value as string | number | boolean;
  const text = String(scalar).trim();
  if (shape instanceof z.ZodNumber) return [/^(0|[1-9]\d*)$/.test(text) ? Number(text) : unit && amountIn(unit, text)];
  if (shape instanceof z.ZodBoolean)
    return /^(true|yes|on|1)$/i.test(text) ? [true] : /^(false|no|off|0)$/i.test(text) ? [false] : [];
  if (shape instanceof z.ZodEnum) return [text, `v${text}`].map((word) => wordAmong(word, shape.options.map(String)));
  return textForms(value);
}

/** One value for a list. Text with commas or spaces is several values, unless it could also be one: `1,5T`. */
function itemsOf(item: z.core.$ZodType, value: unknown): unknown[] | undefined {
  const parts = typeof value === 'string' ? value.trim().split(/[\s,]+/) : [value];
  const mayBeOne = accepts(item, value) || /^\d+$/.test(String(parts[0]));
  return parts.length > 1 && mayBeOne ? undefined : parts;
}

function textForms(value: unknown): string[] {
  // Not a fraction: Pulumi passes 1.10 on as 1.1.
  if (typeof value === 'boolean' || Number.isSafeInteger(value)) return [JSON.stringify(value)];
  if (typeof value !== 'string') return [];
  const text = value.trim();
  return [
    text.replace(/^[\da-f:.]+(?=\/|$)/i, (address) => (isIPv6(address) ? shortForm(address) : address)),
    withV(text),
    text.replace(/^v(?=\d+\.\d)/i, ''),
    // In a path or an image, another letter case is another name.
    ...(text.includes('/') ? [] : [text.toLowerCase()]),
    ...(/^[\da-f]{2}([:-][\da-f]{2}){5}$|^[a-z]+_\w+$/i.test(text) ? [text.toUpperCase().replaceAll('-', ':')] : []),
  ];
}
