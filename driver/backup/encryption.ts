import {
  Decrypter,
  Encrypter,
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from 'age-encryption';
import { Blocked, CommandError, messageOf } from '../run/exit';

export type EncryptionKey = { recipients: string[] } | { passphrase: string };
export type DecryptionKey = { identities: string[] } | { passphrase: string };

const HEADER = 'age-encryption.org/v1\n';

/**
 * @returns an encrypter, and a key that opens its result. For recipients, that is a temporary key of this process: it lets
 * us verify what was written. @throws CommandError for an invalid recipient.
 */
export async function encrypterFor(key: EncryptionKey): Promise<{ encrypter: Encrypter; opens: DecryptionKey }> {
  const encrypter = new Encrypter();
  if ('passphrase' in key) {
    encrypter.setPassphrase(key.passphrase);
    return { encrypter, opens: key };
  }
  // A classic key next to post-quantum ones would undo their protection.
  const isHybrid = key.recipients.every((recipient) => recipient.startsWith('age1pq1'));
  const own = await (isHybrid ? generateHybridIdentity() : generateX25519Identity());
  for (const recipient of [...key.recipients, await identityToRecipient(own)]) {
    try {
      encrypter.addRecipient(recipient);
    } catch {
      throw new CommandError(`Recipient: expected a public key as age-keygen prints it (age1...), found ${recipient}`);
    }
  }
  return { encrypter, opens: { identities: [own] } };
}

/** @param where for messages. @throws Blocked if age has not encrypted the file. */
export function needsPassphrase(sealed: Buffer, where: string): boolean {
  const head = sealed.subarray(0, 64).toString('latin1');
  if (head.startsWith(HEADER)) return head.startsWith(`${HEADER}-> scrypt `);
  const found = sealed.length === 0 ? 'an empty file' : 'another file';
  throw new Blocked(`${where}: expected an archive of prox-ops backup, found ${found}. Nothing was written.`);
}

/** age authenticates every byte, and the end of the file. @throws Blocked for a wrong key or a damaged file. */
export async function decrypt(sealed: Buffer, key: DecryptionKey, where: string): Promise<Uint8Array> {
  const decrypter = new Decrypter();
  try {
    if ('passphrase' in key) decrypter.addPassphrase(key.passphrase);
    else for (const identity of key.identities) decrypter.addIdentity(identity);
  } catch {
    throw new Blocked('--identity: expected a key of age-keygen, found a damaged one. Nothing was written.');
  }
  try {
    return await decrypter.decrypt(sealed);
  } catch (error) {
    const kind = 'passphrase' in key ? 'passphrase' : 'identity';
    throw new Blocked(
      messageOf(error).includes('no identity matched')
        ? `${where}: expected the ${kind} that it was encrypted for, found another one. Nothing was written.`
        : `${where}: expected a complete archive, found a damaged one. Nothing was written. Next: use another copy, or an older archive`,
    );
  }
}
