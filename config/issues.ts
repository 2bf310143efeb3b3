import { closest, distance } from 'fastest-levenshtein';
import type { z } from 'zod';
import { Problem } from './problem';
import { keysOf, partOf, unitOf } from './reading/shapeParts';
import type { Unit } from './reading/typed';
import { valueAt } from './reading/values';
import { stackShape } from './schema';
import { withoutSecret } from './secretShapes';

const TYPES: Record<string, string> = {
  object: 'a mapping',
  record: 'a mapping',
  array: 'a list',
};

/** Translates a schema issue into our messages. */
export function problemsOf(issue: z.core.$ZodIssue, raw: unknown): Problem[] {
  const at = issue.path;
  if (issue.code === 'unrecognized_keys') return issue.keys.map((key) => unknownKey(at, key));
  if (issue.code === 'invalid_key') return issue.issues.map((inner) => keyProblem(at, inner));
  return [new Problem(at, withUnit(expectedBy(issue), at), describe(valueAt(raw, at)))];
}

const EXAMPLES: Record<Unit, string> = { MiB: '8GiB', GiB: '100GiB', seconds: '10m' };

function withUnit(expected: string, at: PropertyKey[]): string {
  const shapes = at.map((_, index) => at.slice(0, index + 1).reduce<unknown>(partOf, stackShape));
  const unit = shapes.reduce<Unit | undefined>((outer, shape) => unitOf(shape, outer), undefined);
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

function keyProblem(at: PropertyKey[], issue: z.core.$ZodIssue): Problem {
  return new Problem(at, `a key that is ${expectedBy(issue)}`, describe(at.at(-1)));
}

function unknownKey(at: PropertyKey[], key: string): Problem {
  return new Problem([...at, key], knownKey(key, keysOf(at.reduce<unknown>(partOf, stackShape))), `'${key}'`);
}

/** The expected key, for a message about an unknown one. */
export function knownKey(key: string, known: string[]): string {
  const best = closest(key, known);
  const near = distance(key, best) <= Math.max(2, key.length / 3);
  return near ? `a known key (did you mean '${best}'?)` : `one of the keys ${known.join(', ')}`;
}

/** A value for a message. */
function describe(value: unknown): string {
  if (value === undefined || value === null) return 'nothing';
  const text = JSON.stringify(value);
  // Secrets must be replaced before the text is cut, because half of one is not recognized.
  return text.length > 80 ? `${withoutSecret(text).slice(0, 77)}...` : text;
}
