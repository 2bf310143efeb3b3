import { existsSync, realpathSync } from 'node:fs';
import { isAbsolute, join, normalize, relative } from 'node:path';
import { readTextFile, Unreadable } from './textFile';
import { keptFile } from './keptFiles';

/** In MiB. The API of Talos accepts no larger message. */
const LARGEST = 32;

/** The file that an entry of a list of patches names: `@patches/a.yaml`, as for talosctl, or `patches/a.yaml`. */
export function fileNamedBy(entry: unknown): string | undefined {
  if (typeof entry !== 'string') return undefined;
  const [, marked, bare] = /^(?:@(.+)|([^\s:]+\.(?:ya?ml|json)))$/.exec(entry.trim()) ?? [];
  const file = marked ?? bare;
  return file === undefined ? undefined : normalize(file);
}

/** A backup must have every patch, and the plan of a pull request must read no other file of its runner. */
export function isInProject(file: string): boolean {
  return !isAbsolute(file) && !/^\.\.(\/|$)/.test(file);
}

/** @param directory of the stack file. @throws Unreadable */
export function readPatchFile(directory: string, file: string, what = 'a patch file'): string {
  const path = join(directory, file);
  if (!isInProject(file) || (existsSync(path) && !isInProject(relative(realpathSync(directory), realpathSync(path)))))
    throw new Unreadable(
      'a relative path within the folder of the stack file',
      'a path or link that leaves it',
      'This file is outside the folder of the stack file, so a backup would not contain it. ' +
        'Move it there, and use a relative path.',
    );
  return readTextFile(keptFile(path), what, LARGEST);
}
