import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { isIP } from 'node:net';
import { answerText } from './answerSize.js';

export interface HttpAnswer {
  status: number;
  /** The reason phrase, in which Proxmox puts its errors. */
  reason?: string;
  text: string;
}

type Request = (options: RequestOptions, onResponse: (response: IncomingMessage) => void) => ClientRequest;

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
      const { statusCode: status = 0, statusMessage: reason = '' } = response;
      answerText(response).then((text) => {
        clearTimeout(timer);
        resolve({ status, reason, text });
      }, fail);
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
