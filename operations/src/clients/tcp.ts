import { connect } from 'node:net';

/** Milliseconds. A device in the same network answers within a few. */
const PATIENCE = 1_000;

/** Opens a TCP connection, and closes it without sending anything. */
export function acceptsConnection(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: PATIENCE });
    const end = (accepted: boolean) => (): void => {
      socket.destroy();
      resolve(accepted);
    };
    socket.on('connect', end(true)).on('timeout', end(false)).on('error', end(false));
  });
}
