import { secretShape } from '@prox-ops/operations/runtime/secretShapes';
import type { SettingsOf } from './define';

/** Names of properties whose value is always a secret. */
const NAMES =
  /^(?:.*[_-])?(?:password|passwd|passphrase|secret|secretKey|token|apiToken|apiKey|privateKey|clientKey)$/i;

/** Texts that look random but are no secrets: digests, ids, URNs, addresses, paths, versions. */
const HARMLESS = [
  /^(?:sha256:)?[0-9a-f]{32,128}$/i,
  /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i,
  /^urn:/,
  /^[a-z][a-z0-9+.-]*:\/\//i,
  /^[\w.-]+(?:\/[\w.:@-]+)+$/,
  /^arn:/,
  /\s/,
];

/**
 * The kind of secret that a text is, for messages; undefined for other texts. A text counts as random from `minimumLength`
 * characters and `entropy` bits per character on. `allow` has regular expressions for `TYPE.PATH` of values that are no secrets.
 */
export function secretIn(
  { path, key, value }: { path: string; key: string; value: string },
  { entropy = 4.3, minimumLength = 28, allow = [] }: SettingsOf<'no-plaintext-secrets'> = {},
): string | undefined {
  if (value === '' || allow.some((allowed) => new RegExp(allowed.path).test(path))) return undefined;
  const shape = secretShape(value);
  if (shape !== undefined) return shape;
  if (NAMES.test(key)) return `a value named ${key}`;
  if (value.length < minimumLength || HARMLESS.some((pattern) => pattern.test(value))) return undefined;
  return /^[\w+/=-]+$/.test(value) && mixesCharacters(value) && shannonEntropy(value) >= entropy
    ? 'a random text'
    : undefined;
}

/** Words and identifiers rarely have digits and both cases. */
function mixesCharacters(text: string): boolean {
  return /[a-z]/.test(text) && /[A-Z]/.test(text) && /\d/.test(text);
}

/** Entropy in bits per character. */
export function shannonEntropy(text: string): number {
  const counts = new Map<string, number>();
  for (const letter of text) counts.set(letter, (counts.get(letter) ?? 0) + 1);
  return [...counts.values()].reduce((sum, count) => sum - (count / text.length) * Math.log2(count / text.length), 0);
}
