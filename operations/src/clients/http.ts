import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { isIP } from 'node:net';

export interface HttpAnswer {
  status: number;
  /** The reason phrase, in which Proxmox puts its errors. */
  reason?: string;
  text: string;
}

type Request = (options: RequestOptions, onResponse: (response: IncomingMessage) => void) => ClientRequest;

/** Of an answer. The largest real one is the list of all pods, with about 10 KiB for each. */
const LARGEST_MIB = 256;

/**
 * Sends one request with node:http or node:https and reads the whole answer. @throws Error after the timeout.
 * @param repeatable Send it again if the server had closed the idle connection.
 */
export async function exchange(
  request: Request,
  options: RequestOptions,
  body: string | undefined,
  timeout: number,
  repeatable = false,
): Promise<HttpAnswer> {
  return new Promise((resolve, reject) => {
    const sent = request(options, (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size <= LARGEST_MIB * 2 ** 20) chunks.push(chunk);
        else sent.destroy(new Error(`the answer is larger than ${LARGEST_MIB} MiB`));
      });
      response.on('error', fail);
      response.on('end', () => {
        clearTimeout(timer);
        const { statusCode: status = 0, statusMessage: reason = '' } = response;
        resolve({ status, reason, text: Buffer.concat(chunks).toString() });
      });
    });
    // A limit for the whole exchange, because an idle timeout never ends if the server sends a byte from time to time.
    const timer = setTimeout(() => {
      const error = new Error(`no answer within ${timeout / 1000} s`);
      sent.destroy(error);
      // A request that still waits for its agent's connection reports no error.
      reject(error);
    }, timeout);
    const fail = (error: NodeJS.ErrnoException): void => {
      clearTimeout(timer);
      const wasClosed = sent.reusedSocket && /^(ECONNRESET|EPIPE)$/.test(error.code ?? '');
      if (repeatable && wasClosed) resolve(exchange(request, options, body, timeout, repeatable));
      else reject(error);
    };
    sent.on('error', fail);
    sent.end(body);
  });
}

/** The headers that describe a request's body, if it has one. */
export function contentHeaders(body: string | undefined, type = 'application/json'): Record<string, string> {
  return body === undefined ? {} : { 'content-type': type, 'content-length': String(Buffer.byteLength(body)) };
}

/** Like `request`, but fails if a new connection is not accepted in time. The lookup of the name does not count. */
export function connectingWithin(request: Request, timeout: number): Request {
  return (options, onResponse) => {
    const sent = request(options, onResponse);
    return sent.once('socket', (socket) => {
      const giveUp = (): void => {
        if (socket.connecting) sent.destroy(new Error(`no connection within ${timeout / 1000} s`));
      };
      // A busy process runs its timers before it sees that the connection was accepted.
      const start = (): void => void setTimeout(() => setImmediate(giveUp), timeout).unref();
      if (!socket.connecting) return;
      if (isIP(options.hostname ?? '')) start();
      else socket.once('lookup', start);
    });
  };
}
