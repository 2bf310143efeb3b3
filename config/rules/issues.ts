import { closest, distance } from 'fastest-levenshtein';
import type { z } from 'zod';
import { Problem } from '../problem';
import { keysOf, partOf, unitOf } from '../reading/shapeParts';
import type { ValueUnit } from '../reading/typed';
import { valueAt } from '../reading/values';
import { stackShape } from '../schema';
import { withoutSecret } from '@prox-ops/operations/runtime/secretShapes';
import { answerTo } from './wishes';

const TYPES: Record<string, string> = {
  object: 'a mapping',
  record: 'a mapping',
  array: 'a list',
};

/** Translates a schema issue into our messages. @param shape the one that has refused `raw`. */
export function problemsOf(issue: z.core.$ZodIssue, raw: unknown, shape: z.ZodType = stackShape): Problem[] {
  const at = issue.path;
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => unknownKeyAt(at, key, keysAt(at, shape)));
  if (issue.code === 'invalid_key')
    return issue.issues.map((inner) => new Problem(at, `a key that is ${expectedBy(inner)}`, describe(at.at(-1))));
  const [expected, found] = [withUnit(expectedBy(issue), at, shape), describe(valueAt(raw, at))];
  if (expected === NO_VM) return [withoutVm(at, found)];
  const missing =
    expected === TYPES['object'] ? 'This section is missing. Add it.' : `This value is missing. Set it to ${expected}.`;
  return [new Problem(at, expected, found, found === 'nothing' ? missing : undefined)];
}

const NO_VM = 'none, because a node with `metal` has no VM';

/** A key of a VM on a node that has none. */
export function withoutVm(at: PropertyKey[], found: string): Problem {
  return new Problem(at, NO_VM, found, 'This key has no effect, because a node with `metal` has no VM. Remove it.');
}

const EXAMPLES: Record<ValueUnit, string> = { MiB: '8GiB', GiB: '100GiB', seconds: '10m' };

function withUnit(expected: string, at: PropertyKey[], top: z.ZodType): string {
  const shapes = at.map((_, index) => at.slice(0, index + 1).reduce<unknown>(partOf, top));
  const unit = shapes.reduce<ValueUnit | undefined>((outer, shape) => unitOf(shape, outer), undefined);
  const isAmount = unit !== undefined && expected.startsWith('a whole number');
  return isAmount ? `${expected} (${unit}, or with a unit like ${EXAMPLES[unit]})` : expected;
}

/** Values in our schema have their own message. This adds those for mappings and lists. */
function expectedBy(issue: z.core.$ZodIssue): string {
  const own = /^expected (.*)$/s.exec(issue.message)?.[1];
  if (own !== undefined) return own;
  if (issue.code === 'invalid_type') return TYPES[issue.expected] ?? issue.expected;
  if (issue.code === 'too_small') return `at least ${issue.minimum} of a list`;
  return issue.message;
}

function keysAt(at: PropertyKey[], shape: z.ZodType = stackShape): string[] {
  return keysOf(at.reduce<unknown>(partOf, shape));
}

/** The paths of the keys that the user probably meant, if the issue is about mistyped ones. */
export function meantKeys(issue: z.core.$ZodIssue): PropertyKey[][] {
  if (issue.code !== 'unrecognized_keys') return [];
  const typos = issue.keys.filter((key) => answerTo([...issue.path, key]) === undefined);
  return typos.flatMap((key) => meantKey(key, keysAt(issue.path)) ?? []).map((key) => [...issue.path, key]);
}

/** The known key of which this one is probably a misspelling. */
export function meantKey(key: string, known: string[]): string | undefined {
  const best = closest(key, known);
  return distance(key, best) <= Math.max(2, key.length / 3) ? best : undefined;
}

/** @param at of the mapping that has the key. */
export function unknownKeyAt(at: PropertyKey[], key: string, known: string[]): Problem {
  const answer = answerTo([...at, key]);
  if (answer !== undefined) return new Problem([...at, key], 'no such key', `'${key}'`, answer);
  const meant = meantKey(key, known);
  if (meant === undefined) return new Problem([...at, key], `one of the keys ${known.join(', ')}`, `'${key}'`);
  const sentence = `There is no key '${key}'. Did you mean '${meant}'?`;
  return new Problem([...at, key], `a known key (did you mean '${meant}'?)`, `'${key}'`, sentence);
}

/** A problem for each key of a mapping that is not known. */
export function unknownKeys(at: string[], found: object | undefined, known: string[]): Problem[] {
  const unknown = Object.keys(found ?? {}).filter((key) => !known.includes(key));
  return unknown.map((key) => unknownKeyAt(at, key, known));
}

/** A value for a message. */
function describe(value: unknown): string {
  if (value === undefined || value === null) return 'nothing';
  const text = JSON.stringify(value);
  // Secrets must be replaced before the text is cut, because half of one is not recognized.
  return text.length > 80 ? `${withoutSecret(text).slice(0, 77)}...` : text;
}
