import { createHash } from 'node:crypto';
import { existsSync, readFileSync, realpathSync, rmSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import { MIB } from '@prox-ops/operations/runtime/sizes';

/** In bytes. Every reader refuses a larger file. */
const LARGEST = 32 * MIB;

/**
 * Where to read a file of the project. A run copies each file when the driver or the program first reads it, and both read
 * that copy from then on. So neither a saved edit nor another Git branch reaches the run.
 * @returns the file itself outside of a run, and if it cannot be read: the caller then reports why.
 */
export function keptFile(path: string): string {
  const copy = placeOfCopy(path);
  if (copy === undefined || existsSync(copy)) return copy ?? path;
  const content = orUndefined(() => {
    const found = statSync(path);
    return found.isFile() && found.size <= LARGEST ? readFileSync(path) : undefined;
  });
  if (content === undefined) return path;
  // The preview and the driver read at the same time.
  replaceFile(copy, content, { hasSecrets: true });
  return copy;
}

/** The next read gets the file as it is now. Only for a run that has no plan yet. */
export function forgetKeptFile(path: string): void {
  const copy = placeOfCopy(path);
  if (copy !== undefined) rmSync(copy, { force: true });
}

function placeOfCopy(path: string): string | undefined {
  const { keptFiles } = runContext().instead ?? {};
  if (keptFiles === undefined) return undefined;
  const folder = createHash('sha256').update(realFolder(dirname(resolve(path))));
  return join(keptFiles, `${folder.digest('hex').slice(0, 16)}-${basename(path)}`);
}

/** Pulumi and the driver may know the project by different links. Another branch may lack the folder. */
function realFolder(folder: string): string {
  return orUndefined(() => realpathSync(folder)) ?? join(realFolder(dirname(folder)), basename(folder));
}
