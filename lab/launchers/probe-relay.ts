import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/** HTTP/2 frames with the code PROTOCOL_ERROR: GOAWAY whose last stream is 1, and RST_STREAM for that stream. */
const GOAWAY = Buffer.from('0000080700000000000000000100000001', 'hex');
const RESET = Buffer.from('00000403000000000100000001', 'hex');

/**
 * The engine probes a language host with a request that has an empty path, and accepts any error for that request. A Node
 * with nghttp2 1.68 answers with GOAWAY and leaves the request open, so the engine waits 10 s. This passes connections on
 * to the server at `port`, and ends such a request.
 * @returns the port for the engine.
 */
export async function relayProbes(port: number): Promise<number> {
  const server = createServer({ noDelay: true }, (engine) => {
    const host = connect({ host: '127.0.0.1', port, noDelay: true });
    engine.on('error', () => host.destroy());
    host.on('error', () => engine.destroy());
    engine.pipe(host).pipe(engine);
    host.on('data', (bytes: Buffer) => {
      if (bytes.subarray(-GOAWAY.length).equals(GOAWAY)) engine.write(RESET);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}
