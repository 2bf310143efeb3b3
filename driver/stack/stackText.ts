import { readTextFile, Unreadable } from '../../config/reading/textFile';
import { CommandError } from '../run/exit';

/** In MiB. Pulumi passes the configuration on in a variable, and no system allows a larger one. */
const LARGEST = 1;

/** Checks the size first, because parsing a large file takes minutes. @throws CommandError if it cannot be read. */
export function readStackText(path: string): string {
  try {
    return readTextFile(path, 'a stack file', LARGEST);
  } catch (error) {
    throw error instanceof Unreadable ? new CommandError(`${path}: ${error.message}`) : error;
  }
}
