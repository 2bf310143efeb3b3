import { isIP } from 'node:net';
import { CannotDecrypt, decryptedText, decryptedValues } from '../../config/reading/sops';
import { Unreadable } from '../../config/reading/textFile';
import { orFail } from '../run/exit';
import { secrets } from '../run/secretFilter';

/** The text of a file that the user has named, decrypted if sops has encrypted it. @throws CommandError */
export function decryptedFile(text: string, file: string, directory = process.cwd()): string {
  return orFail(CannotDecrypt, () => orFail(Unreadable, () => decryptedText(text, file, directory), `${file}: `));
}

/**
 * Removes what sops has decrypted from all further output. The filter also hides parts of a secret, so the names of the
 * nodes and bare addresses are left out: no message could name a node or its neighbours any more.
 */
export function hideDecrypted(nodes: string[]): void {
  const withoutNodes = (value: string): string[] =>
    nodes.reduce((parts, node) => parts.flatMap((part) => part.split(node)), [value]);
  for (const value of decryptedValues())
    if (isIP(value.replace(/\/\d+$/, '')) === 0) for (const part of withoutNodes(value)) secrets.addText(part);
}
