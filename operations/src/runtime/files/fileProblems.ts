import { existsSync, readFileSync } from 'node:fs';
import { messageOf, orUndefined } from '../errors.js';

/** Why a file cannot be written or read, and what to do. */
export const FILE_PROBLEMS: Record<string, [cause: string, remedy: string]> = {
  ENOSPC: ['its disk is full', 'Free some space'],
  EDQUOT: ['the disk quota is used up', 'Free some space'],
  EROFS: ['its file system is read-only', 'Make it writable'],
  EACCES: ['this user has no access to it', 'Change its permissions'],
  EPERM: ['this user has no access to it', 'Change its permissions'],
};

const WRITE_PROBLEMS: typeof FILE_PROBLEMS = {
  ...FILE_PROBLEMS,
  EACCES: ['this user may not write to it or to its folder', 'Change the permissions'],
  EFBIG: ['it would be larger than a file may be there', 'Raise the limit or use another disk'],
  ENOENT: ['its folder does not exist', 'Create the folder'],
  ENOTDIR: ['a part of its path is not a folder', 'Correct the path'],
  EISDIR: ['it is a folder', 'Name a file'],
  ELOOP: ['its symbolic links form a circle', 'Correct the links'],
};

/** The codes of a write that has found no space. */
export const FULL_DISK = ['ENOSPC', 'EDQUOT', 'EFBIG'];

/** A file could not be written. The message is complete, and is printed as it is. */
export class WriteFailed extends Error {
  override name = 'WriteFailed';
}

/** @param outcome a sentence about the state of the file. */
export function writeFailure(
  path: string,
  error: unknown,
  outcome = existsSync(path) ? 'The file is unchanged.' : 'The file was not created.',
): WriteFailed {
  if (error instanceof WriteFailed) return error;
  const { code = '' } = error as NodeJS.ErrnoException;
  const problem = WRITE_PROBLEMS[code];
  if (!problem)
    return new WriteFailed(
      `${path} could not be written (${messageOf(error)}). ${outcome} Fix that, and run the same command again.`,
    );
  const [cause, remedy] = problem;
  return new WriteFailed(
    `${path} could not be written, because ${cause} (${code}). ${outcome} ${remedy}, and run the same command again.`,
  );
}

/** Whether a crash has left the file without content. Some file systems then keep its length, and fill it with zeros. */
export function isEmptied(file: string): boolean {
  return orUndefined(() => readFileSync(file).every((byte) => byte === 0)) === true;
}

/** Whether the file is missing or emptied. */
export function isLost(file: string): boolean {
  return !existsSync(file) || isEmptied(file);
}
