import { messageOf } from '../runtime/errors.js';

/** Why a connection has failed. macOS reports a missing permission like a host that is off. */
export function connectionFailure(error: unknown, platform = process.platform): string {
  const { code } = (error ?? {}) as NodeJS.ErrnoException;
  if (platform !== 'darwin' || code !== 'EHOSTUNREACH') return messageOf(error);
  return `${messageOf(error)}. macOS also says this if your terminal lacks the permission Local Network, in System Settings, Privacy & Security`;
}
