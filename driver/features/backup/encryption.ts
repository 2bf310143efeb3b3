import { ReadableStream as WebStream } from 'node:stream/web';
import {
  Decrypter,
  Encrypter,
  generateHybridIdentity,
  generateX25519Identity,
  identityToRecipient,
} from 'age-encryption';
import { Blocked, CommandError, messageOf } from '../../run/exit';
import type { Bytes } from './archive';

export type EncryptionKey = { recipients: string[] } | { passphrase: string };
export type DecryptionKey = { identities: string[] } | { passphrase: string | string[] };

type Chunks = ReadableStream<Uint8Array>;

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

export async function* encrypt(plain: Bytes, encrypter: Encrypter): Bytes {
  yield* through(plain, (stream) => encrypter.encrypt(stream));
}

/** The library does not close its input after an error, which would leave a file or a connection open. */
async function* through(input: Bytes, change: (stream: Chunks) => Promise<Chunks>): Bytes {
  const chunks = input[Symbol.asyncIterator]();
  try {
    yield* await change(WebStream.from({ [Symbol.asyncIterator]: () => chunks }));
  } finally {
    await chunks.return?.();
  }
}

/** @param start the first bytes of a file. @param where for messages. @throws Blocked if age has not encrypted the file. */
export function needsPassphrase(start: Buffer, where: string): boolean {
  const head = start.subarray(0, 64).toString('latin1');
  if (head.startsWith(HEADER)) return head.startsWith(`${HEADER}-> scrypt `);
  const what = start.length === 0 ? 'an empty file' : 'another kind of file';
  throw new Blocked(`${where} is not a backup archive, but ${what}.`);
}

/** age authenticates every byte, and the end of the file. @throws Blocked for a wrong key or a damaged file. */
export async function* decrypt(sealed: Bytes, key: DecryptionKey, where: string): Bytes {
  const decrypter = new Decrypter();
  try {
    if ('passphrase' in key) for (const passphrase of [key.passphrase].flat()) decrypter.addPassphrase(passphrase);
    else for (const identity of key.identities) decrypter.addIdentity(identity);
  } catch {
    throw new Blocked('The key in the file of --identity is damaged. Use the file as age-keygen wrote it.');
  }
  try {
    yield* through(sealed, (stream) => decrypter.decrypt(stream));
  } catch (error) {
    if (error instanceof Blocked) throw error;
    const kind = 'passphrase' in key ? 'passphrase' : 'identity';
    throw new Blocked(
      messageOf(error).includes('no identity matched')
        ? `${where} cannot be decrypted, because it was encrypted for another ${kind}.`
        : `${where} is damaged or incomplete. Use another copy, or an older archive.`,
    );
  }
}
