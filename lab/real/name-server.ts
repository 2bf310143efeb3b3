import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';

const HEADER = 12;
/** A response, with recursion, and the code NXDOMAIN. */
const NO_SUCH_NAME = 0x8183;

/** A name server that has no names, so that the machines need not wait for one. */
export async function startNameServer(address: string, port: number): Promise<Socket> {
  const socket = createSocket('udp4', (query, from) => {
    if (query.length < HEADER) return;
    query.writeUInt16BE(NO_SUCH_NAME, 2);
    socket.send(query, from.port, from.address, () => undefined);
  });
  await once(socket.bind(port, address), 'listening');
  return socket;
}
