import { existsSync, readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { WriteFailed, writeFailure } from '@prox-ops/operations/runtime/files/fileProblems';
import { replaceFile, replaceFileWith, restoringFiles } from '@prox-ops/operations/runtime/files/replaceFile';
import { mapping, valueAt } from '../../config/reading/values';
import { yamlValue } from '../../config/reading/yaml';
import { CommandError } from '../run/exit';
import { withStackFileLock } from './stackFileLock';
import { withValue } from './yamlEdit';

/** Pulumi's error, with the reason of the operating system. */
const NOT_SAVED = /saving stack config[^]*?\.yaml: (.+)/;

/*
 * Pulumi empties a stack file before it writes it, and prints the whole file again: without empty lines, aliases and merge
 * keys. Both functions keep only the values that it has changed.
 */

/** Lets Pulumi write to a copy of a stack file. @param write passes the copy as `--config-file`. */
export function editingCopy(path: string, write: (copy: string) => Promise<unknown>): Promise<void> {
  const fill = async (copy: string): Promise<void> => {
    const before = textOf(path);
    await writeFile(copy, before);
    await write(copy).catch((error: unknown) => {
      throw new CommandError(`${messageOf(error)}\n${path} is unchanged.`);
    });
    await writeFile(copy, withChanges(before, textOf(copy), textOf(path)));
  };
  return withStackFileLock(path, () => replaceFileWith(path, fill));
}

/** For `pulumi stack init`, which takes no copy. After a failure, the stack file is as before. */
export function keepingLayout<T>(path: string, write: () => Promise<T>): Promise<T> {
  const edit = async (): Promise<T> => {
    const before = textOf(path);
    const result = await write();
    const after = textOf(path);
    if (before !== after) replaceFile(path, withChanges(before, after));
    return result;
  };
  return withStackFileLock(path, () => restoringFiles([path], edit)).catch((error: unknown) => {
    // The caller takes any other error for a fault of the backend.
    if (error instanceof WriteFailed) throw new CommandError(error.message);
    const why = NOT_SAVED.exec(messageOf(error))?.[1];
    throw why === undefined ? error : new CommandError(writeFailure(path, why).message);
  });
}

function textOf(path: string): string {
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}

/** @param saved has what the owner has edited while Pulumi was running. */
function withChanges(before: string, after: string, saved = before): string {
  try {
    const [was, is] = [mapping(yamlValue(before)), mapping(yamlValue(after))];
    const top = Object.keys({ ...was, ...is }).flatMap((key) => (key === 'config' ? [] : [[key]]));
    const settings = Object.keys({ ...mapping(was.config), ...mapping(is.config) }).map((key) => ['config', key]);
    return [...top, ...settings]
      .filter((at) => !isDeepStrictEqual(valueAt(was, at) ?? '', valueAt(is, at) ?? ''))
      .reduce((text, at) => withValue(text, at, valueAt(is, at)), saved);
  } catch {
    if (saved !== before)
      throw new CommandError(
        'The secret was not saved, because someone else has changed the stack file meanwhile. Try again.',
      );
    // The salt or the secret matters more than the layout.
    return after;
  }
}
