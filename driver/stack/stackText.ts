import { readTextFile, Unreadable } from '../../config/reading/textFile';
import { orFail } from '../run/exit';

/** In MiB. Pulumi passes the configuration on in a variable, and no system allows a larger one. */
const LARGEST = 1;

/** Checks the size first, because parsing a large file takes minutes. @throws CommandError if it cannot be read. */
export function readStackText(path: string): string {
  return orFail(Unreadable, () => readTextFile(path, 'a stack file', LARGEST), `${path}: `);
}
