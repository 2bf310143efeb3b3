import { isUtf8 } from 'node:buffer';
import { readFileSync, statSync } from 'node:fs';
import { mismatchText } from '@prox-ops/operations/runtime/errors';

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

/** Reads a file that a person wrote. @param what 'a stack file'. @param limit in MiB. @throws Unreadable */
export function readTextFile(path: string, what: string, limit: number): string {
  let bytes: Buffer;
  try {
    const found = statSync(path);
    if (!found.isFile()) throw new Unreadable(what, 'a folder or a device');
    if (found.size > limit * MIB)
      throw new Unreadable(`${what} of at most ${limit} MiB`, `${Math.ceil((found.size * 10) / MIB) / 10} MiB`);
    bytes = readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw code === undefined ? error : new Unreadable(what, code === 'ENOENT' ? 'no such file' : code);
  }
  if (isUtf8(bytes) && !bytes.subarray(0, 2).includes(0)) return bytes.toString();
  throw new Unreadable(`${what} in UTF-8`, `${bytes.includes(0) ? 'UTF-16' : 'another encoding'}. Save it as UTF-8`);
}
