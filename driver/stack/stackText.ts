import { existsSync, readdirSync } from 'node:fs';
import { readTextFile, Unreadable } from '../../config/reading/textFile';
import { orFail } from '../run/exit';
import { keptFile } from '../../config/reading/keptFiles';

/** In MiB. Pulumi passes the configuration on in a variable, and no system allows a larger one. */
const LARGEST = 1;

/** Checks the size first, because parsing a large file takes minutes. @throws CommandError if it cannot be read. */
export function readStackText(path: string, from = keptFile(path)): string {
  return orFail(Unreadable, () => readTextFile(from, 'a stack file', LARGEST), `${path}: `);
}

/** The names of the stack files in a folder. */
export function stackFilesIn(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory).filter((name) => /^Pulumi\..+\.yaml$/.test(name)) : [];
}
