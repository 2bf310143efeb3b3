import { connect } from 'node:net';

/** Milliseconds. A device in the same network answers within a few. */
const PATIENCE = 1_000;

export type ConnectionResult = 'accepted' | 'refused' | 'no answer';

/** Opens a TCP connection, and closes it without sending anything. */
export function tryConnection(host: string, port: number): Promise<ConnectionResult> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PATIENCE });
    const end = (result: ConnectionResult): void => {
      socket.destroy();
      resolve(result);
    };
    socket.on('connect', () => end('accepted')).on('timeout', () => end('no answer'));
    socket.on('error', ({ code }: NodeJS.ErrnoException) =>
      end(code === 'ECONNREFUSED' || code === 'ECONNRESET' ? 'refused' : 'no answer'),
    );
  });
}

export async function acceptsConnection(host: string, port: number): Promise<boolean> {
  return (await tryConnection(host, port)) === 'accepted';
}
