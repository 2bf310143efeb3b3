import { Problem } from '../problem';
import { isMapping, type Mapping } from '../reading/values';

/*
 * Pulumi gives a program all decrypted settings in one variable, and Linux starts no program with a variable above 128 KiB.
 * The program reads patch files itself, so they do not count.
 */
const KIB = 1024;
const LIMIT = 128 * KIB;
/** The name of the variable, and the zero at its end. */
const FRAME = 'PULUMI_CONFIG='.length + 1;
/** In bytes. AES-GCM appends it to a secret. */
const TAG = 16;

/** Decrypted secrets, by the text that the stack file has for them. */
type Plaintexts = ReadonlyMap<string, string>;

/** The bytes that are left in Pulumi's variable. @param settings what the stack file has below `config`. */
export function roomForSettings(settings: Mapping, plaintexts?: Plaintexts): number {
  const texts = Object.entries(settings).map(([key, value]) => [
    key.replace(':', ':config:'),
    textOf(value, plaintexts),
  ]);
  return LIMIT - FRAME - Buffer.byteLength(goJson(Object.fromEntries(texts)));
}

/** @param settings also those of other namespaces. @returns a problem at the largest entry, if they do not fit. */
export function sizeProblems(settings: Mapping): Problem[] {
  const room = roomForSettings(settings);
  if (room >= 0) return [];
  const size = `${Math.ceil((LIMIT - room) / KIB)} KiB`;
  const at = largestEntry(settings);
  const advice = at.includes('patches')
    ? 'Move it to a patch file, which does not count.'
    : 'Make it smaller, or move patches to patch files, which do not count.';
  const sentence =
    `Pulumi cannot start the program, because the settings have ${size}, and it can pass only ${LIMIT / KIB} KiB. ` +
    `This is the largest entry. ${advice}`;
  return [new Problem(['config', ...at], `at most ${LIMIT / KIB} KiB of settings`, size, sentence)];
}

/** The path of the largest part, as deep as one part has most of the size. */
function largestEntry(value: unknown, least = 0): string[] {
  if (typeof value !== 'object' || value === null || 'secure' in value) return [];
  const parts = Object.entries(value as Mapping).map(([key, inner]) => ({ key, inner, size: textOf(inner).length }));
  const [largest] = parts.sort((left, right) => right.size - left.size);
  return largest && largest.size > least ? [largest.key, ...largestEntry(largest.inner, largest.size / 2)] : [];
}

/** Each setting is a text in the variable, so a section is JSON inside of JSON. */
function textOf(value: unknown, plaintexts?: Plaintexts): string {
  const plain = decrypted(value, plaintexts);
  return typeof plain === 'string' ? plain : goJson(plain);
}

/** Without its key, only the length of a secret is known. It counts as if none of its characters needed an escape. */
function decrypted(value: unknown, plaintexts?: Plaintexts): unknown {
  if (Array.isArray(value)) return value.map((inner) => decrypted(inner, plaintexts));
  if (!isMapping(value)) return value ?? null;
  const { secure } = value;
  if (typeof secure !== 'string')
    return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, decrypted(inner, plaintexts)]));
  const length = Buffer.byteLength(secure.split(':').at(-1) ?? '', 'base64') - TAG;
  return plaintexts?.get(secure) ?? 'x'.repeat(Math.max(0, length));
}

/** Go also escapes the characters of HTML. Only the length of the escape matters here. */
function goJson(value: unknown): string {
  return JSON.stringify(value).replaceAll(/[<>&]/g, '\\u0000');
}
