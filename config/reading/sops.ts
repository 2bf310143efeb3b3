import { spawnSync } from 'node:child_process';
import { readFileSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { parseAllDocuments } from 'yaml';
import { Unreadable } from './textFile';
import { isMapping, valueAt } from './values';
import { keptFile } from './keptFiles';

/** The exit code of sops if none of its keys opens the file. */
const NO_KEY = 128;
/** Milliseconds. A person may have to touch a hardware key. */
const TIMEOUT = 120_000;
/** They name a document or an operation. sops encrypts them like any value, but messages need them. */
const NAMES_OF_DOCUMENT = ['apiVersion', 'kind', 'name'];
const WORD = /[\p{L}\p{N}]+/gu;

/** By the encrypted text. A command reads the stack file many times, and sops may ask a server or a person. */
const opened = new Map<string, string>();
const values = new Set<string>();

/** This machine lacks the program or the key. Nothing is known to be wrong with the file. */
export class CannotDecrypt extends Error {}

export function isSopsText(text: string): boolean {
  return text.includes('ENC[') && contentsOf(text).some((one) => typeof valueAt(one, ['sops', 'mac']) === 'string');
}

/** False for what cannot be read. It does not open a named pipe. */
export function isSopsFile(path: string): boolean {
  return orUndefined(() => statSync(path).isFile() && isSopsText(readFileSync(path, 'utf8'))) === true;
}

/**
 * The text of a file, decrypted if sops has encrypted it. Never print it or write it to a file.
 * @param file its path from `directory`, where sops runs. @throws CannotDecrypt, Unreadable
 */
export function decryptedText(text: string, file: string, directory: string): string {
  if (!isSopsText(text)) return text;
  const plain = opened.get(text) ?? runSops(file, directory);
  opened.set(text, plain);
  noteDecrypted(plain, text);
  return plain;
}

/** Makes the values of this YAML secrets. @param readable YAML with those that were not encrypted. */
export function noteDecrypted(plain: string, readable = ''): void {
  const known = new Set(valuesIn(readable));
  for (const value of valuesIn(plain)) if (!known.has(value)) values.add(value);
}

/** The texts and numbers that this process has decrypted. */
export function decryptedValues(): ReadonlySet<string> {
  return values;
}

/** Hides each word of a decrypted value. Talos cuts, escapes and indents the values that it quotes. */
export function withoutDecrypted(message: string): string {
  if (values.size === 0) return message;
  // The shortest words of a long key reveal nothing, and they would be words of the message, too.
  const wordsOf = (text: string): string[] =>
    (text.match(WORD) ?? []).filter(({ length }) => length > 3 || text.length < 40);
  const words = new Set([...values].flatMap((value) => value.split(/\s+/)).flatMap(wordsOf));
  return message
    .replaceAll(/`[^`]*\.\.\.`/g, '\0')
    .replaceAll(WORD, (word) => (words.has(word) ? '\0' : word))
    .replaceAll(/\0(?:[^\s\p{L}\p{N}]*\0)*/gu, '[secret]');
}

/** The messages of sops are not passed on, because they can quote the file. */
function runSops(file: string, directory: string): string {
  const path = resolve(directory, file);
  const read = keptFile(path) === path ? file : keptFile(path);
  const args = ['--decrypt', '--input-type', 'yaml', '--output-type', 'yaml', '--', read];
  const options = { cwd: directory, encoding: 'utf8', timeout: TIMEOUT, maxBuffer: Infinity } as const;
  const { status, stdout, error } = spawnSync('sops', args, { ...options, stdio: ['ignore', 'pipe', 'ignore'] });
  if (status === 0) return stdout;
  const why = `\`sops --decrypt ${shellWord(file)}\` shows why`;
  const cannot = (reason: string): Error => new CannotDecrypt(`${file} cannot be decrypted, because ${reason}.`);
  if ((error as NodeJS.ErrnoException | undefined)?.code === 'ENOENT')
    throw cannot('the program sops is not on PATH. Install it from https://getsops.io');
  if (status === NO_KEY) throw cannot('sops has no key for it. For an age key, set SOPS_AGE_KEY_FILE or SOPS_AGE_KEY');
  if (status === null) throw cannot(`sops did not finish. ${why}`);
  throw new Unreadable(
    'a file that sops can decrypt',
    `one that is damaged, or was edited without sops. ${why}`,
    `sops cannot decrypt this file, because it is damaged or was edited without sops. ${why}.`,
  );
}

function contentsOf(text: string): unknown[] {
  return parseAllDocuments(text, { logLevel: 'silent', uniqueKeys: false }).map((document) =>
    orUndefined((): unknown => document.toJS()),
  );
}

function valuesIn(text: string): string[] {
  const within = (value: unknown, skipped: string[] = []): string[] => {
    if (typeof value === 'string' || typeof value === 'number') return value === '' ? [] : [String(value)];
    const entries = isMapping(value) || Array.isArray(value) ? Object.entries<unknown>(value as never) : [];
    return entries.flatMap(([key, inner]) => (skipped.includes(key) || key.endsWith('$patch') ? [] : within(inner)));
  };
  return contentsOf(text).flatMap((content) => within(content, NAMES_OF_DOCUMENT));
}
