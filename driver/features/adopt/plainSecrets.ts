import { isDeepStrictEqual } from 'node:util';
import { listOf, mapping, valueAt, type Mapping } from '../../../config/reading/values';
import { isSecret } from '../../../config/values/secrets';
import type { Findings } from './findings';

/* Only patches can be encrypted. Other keys, like talos.kernelArgs, are plain text in the stack file and in the state. */

/** A value, or an entry of a list, that `adopt` does not write because it may have a secret. */
export interface Withheld {
  at: string[];
  value: unknown;
}

/** These kernel arguments hold a whole machine configuration. */
const HAS_CONFIGURATION = /^talos\.config\.(inline|early)=/;
/** The keys in META with the encryption of STATE, the code for the URL of the configuration, and the machine's token. */
const SECRET_META: unknown[] = [9, 11, 16];

function maybeSecret(value: unknown): boolean {
  if (typeof value === 'string') return isSecret([], value) || HAS_CONFIGURATION.test(value);
  return SECRET_META.includes(mapping(value)['key']) || Object.values(mapping(value)).some(maybeSecret);
}

/** @returns the sections of a stack file without what may be a secret. */
export function withoutPlainSecrets(raw: Mapping): { raw: Mapping; withheld: Withheld[] } {
  const withheld: Withheld[] = [];
  const isKept = (value: unknown, at: string[]): boolean => {
    // Its random letters may look like anything.
    if (at.join('.') === 'proxmox.certificate' || !maybeSecret(value)) return true;
    withheld.push({ at, value });
    return false;
  };
  const cleaned = (value: unknown, at: string[]): unknown => {
    if (Array.isArray(value)) return value.filter((entry) => isKept(entry, at));
    if (typeof value !== 'object' || value === null) return isKept(value, at) ? value : undefined;
    const entries = Object.entries(value).map(([key, inner]) => [key, cleaned(inner, [...at, key])]);
    return Object.fromEntries(entries.filter(([, inner]) => inner !== undefined));
  };
  return { raw: mapping(cleaned(raw, [])), withheld };
}

/** A new node would lack such a value. So it prevents the adoption, unless the owner has written it into the draft. */
export function noteWithheld(withheld: Withheld[], draft: Mapping | undefined, findings: Findings): void {
  for (const { at, value } of withheld) {
    const written = valueAt(draft, at);
    const isList = at.includes('kernelArgs') || at.includes('meta');
    if (isList ? listOf(written).some((one) => isDeepStrictEqual(one, value)) : written !== undefined) continue;
    const [, name] = /^([\w.-]+)=/.exec(String(value)) ?? [];
    const what = isList ? (name ?? 'An entry') : 'Its value';
    findings.problem(
      `${at.join('.')}: ${what} may have a secret, and this key cannot be encrypted, so the draft lacks it. ` +
        (isList
          ? 'If it has none, add it to the draft. Otherwise, remove it from the image and from machine.install of the nodes first.'
          : 'Give it a value without a login or a token.'),
    );
  }
}
