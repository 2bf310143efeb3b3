import { readFileSync, type Stats, statSync } from 'node:fs';
import { mismatchText, orUndefined } from '@prox-ops/operations/runtime/errors';
import { MIB } from '@prox-ops/operations/runtime/sizes';
import { exceededLimit } from './yamlSize';

/** What is wrong with a file or a text. It becomes a problem where its place in the stack file is known. */
export class Unreadable extends Error {
  constructor(
    readonly expected: string,
    readonly found: string,
    readonly sentence?: string,
  ) {
    super(sentence ?? mismatchText({ expected, found }));
  }
}

/** Reads a YAML file that Pulumi or sops reads, too. @param what 'a stack file'. @param limit in MiB. @throws Unreadable */
export function readTextFile(path: string, what: string, limit: number): string {
  return withFewEntries(utf8Text(readBytes(path, what, limit), what), what, limit);
}

/** Keys, and as many list entries. Bundles of CRDs need the most. */
const ENTRIES = { perMib: 20_000, most: 200_000 };

function withFewEntries(text: string, what: string, mib: number): string {
  const limit = exceededLimit(text, Math.min(mib * ENTRIES.perMib, ENTRIES.most));
  if (limit !== undefined) throw new Unreadable(`${what} with at most ${limit}`, 'more');
  return text;
}

/** MiB. No kubeconfig or secret is larger. */
const LARGEST_SAVED = 16;

/** Reads credentials or a secret, however an editor has saved them. It may be a pipe. @throws Unreadable */
export function readSavedText(path: string, what: string): string {
  return withFewEntries(savedTextOf(readSavedBytes(path, what), what), what, LARGEST_SAVED);
}

export function readSavedBytes(path: string, what: string): Buffer {
  return readBytes(path, what, LARGEST_SAVED, true);
}

/** The encoding that a byte order mark names. Windows PowerShell saves the output of a command with the first. */
const MARKS: Record<string, string> = { fffe: 'utf-16le', feff: 'utf-16be' };

/** Without a byte order mark, and with LF. @throws Unreadable */
export function savedTextOf(bytes: Buffer, what: string): string {
  const text = decoded(bytes, MARKS[bytes.toString('hex', 0, 2)] ?? 'utf-8', what);
  return text.replace(/^\ufeff/, '').replaceAll(/\r\n?/g, '\n');
}

/** @throws Unreadable unless the text gives the same bytes again. */
export function utf8Text(bytes: Buffer, what: string): string {
  return decoded(bytes, 'utf-8', what);
}

function decoded(bytes: Buffer, encoding: string, what: string): string {
  const decoder = new TextDecoder(encoding, { fatal: true, ignoreBOM: encoding === 'utf-8' });
  const text = orUndefined(() => decoder.decode(bytes));
  // UTF-16 without a mark is valid UTF-8, in which every second character is NUL.
  if (text !== undefined && !text.includes('\0')) return text;
  throw new Unreadable(`${what} in UTF-8`, `${encodingOf(bytes)}. Save it as UTF-8 without a byte order mark`);
}

function encodingOf(bytes: Buffer): string {
  if (!bytes.includes(0)) return 'another encoding';
  const line = bytes.toString('latin1', 0, bytes.indexOf(0)).split('\n').length;
  return line === 1 ? 'UTF-16' : `UTF-16 from line ${line} on, as PowerShell appends it with >>`;
}

function readBytes(path: string, what: string, limit: number, mayBePipe = false): Buffer {
  try {
    const found = statSync(path);
    if (!found.isFile() && !(mayBePipe && isStream(path, found))) throw new Unreadable(what, 'a folder or a device');
    if (found.size > limit * MIB)
      throw new Unreadable(`${what} of at most ${limit} MiB`, `${Math.ceil((found.size * 10) / MIB) / 10} MiB`);
    return readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw code === undefined ? error : new Unreadable(what, code === 'ENOENT' ? 'no such file' : code);
  }
}

function isStream(path: string, found: Stats): boolean {
  return found.isFIFO() || found.isSocket() || path === '/dev/stdin';
}
