import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { pastedToken } from '../../config/values/secretKeys';
import { secrets } from '../run/secretFilter';

/**
 * The passphrases with which a release may have encrypted an archive. 0.7 and earlier took every file for UTF-8.
 * @param read today's reading of the same bytes.
 */
export function passphrasesIn(bytes: Buffer, read: () => string): string[] {
  const earlier = pastedToken(bytes.toString().trim());
  secrets.add(earlier);
  return earlier === '' ? [read()] : [...new Set([earlier, orUndefined(read) ?? earlier])];
}
