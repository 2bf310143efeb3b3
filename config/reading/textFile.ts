import { isUtf8 } from 'node:buffer';
import { readFileSync, type Stats, statSync } from 'node:fs';
import { mismatchText, orUndefined } from '@prox-ops/operations/runtime/errors';

const MIB = 1024 * 1024;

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

/** Reads a file that Pulumi or sops reads, too. @param what 'a stack file'. @param limit in MiB. @throws Unreadable */
export function readTextFile(path: string, what: string, limit: number): string {
  return utf8Text(readBytes(path, what, limit), what);
}

/** MiB. No kubeconfig or secret is larger. */
const LARGEST_SAVED = 16;

/** Reads credentials or a secret, however an editor has saved them. It may be a pipe. @throws Unreadable */
export function readSavedText(path: string, what: string): string {
  return savedTextOf(readSavedBytes(path, what), what);
}

export function readSavedBytes(path: string, what: string): Buffer {
  return readBytes(path, what, LARGEST_SAVED, true);
}

/** Without a byte order mark, and with LF. Windows saves UTF-16 with such a mark. @throws Unreadable */
export function savedTextOf(bytes: Buffer, what: string): string {
  const encoding = { fffe: 'utf-16le', feff: 'utf-16be' }[bytes.toString('hex', 0, 2)];
  const text =
    encoding === undefined ? undefined : orUndefined(() => new TextDecoder(encoding, { fatal: true }).decode(bytes));
  return (text ?? utf8Text(bytes, what)).replace(/^\ufeff/, '').replaceAll(/\r\n?/g, '\n');
}

/** @throws Unreadable unless the text gives the same bytes again. */
export function utf8Text(bytes: Buffer, what: string): string {
  if (isUtf8(bytes) && !bytes.subarray(0, 2).includes(0)) return bytes.toString();
  throw new Unreadable(`${what} in UTF-8`, `${bytes.includes(0) ? 'UTF-16' : 'another encoding'}. Save it as UTF-8`);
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
