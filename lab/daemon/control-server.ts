import { timingSafeEqual } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { EXIT, LabError } from './errors.js';

/** Handles one request of the control API. `body` is {} when the request has none. */
export type Route = (body: Record<string, unknown>) => unknown;

const LARGEST_BODY = 64 * 1024;

/** The lab's control API, used by `prox-ops lab`: JSON over HTTP on loopback or a socket, with a bearer token. */
export class ControlServer {
  private readonly server: Server;

  constructor(
    private readonly token: string,
    /** By 'METHOD /path'. */
    private readonly routes: Record<string, Route>,
  ) {
    this.server = createServer((request, response) => void this.answer(request, response));
  }

  /** @throws the system's error (EADDRINUSE) when the port is taken. */
  async listen(host: string, port: number): Promise<void> {
    this.server.listen({ host, port });
    await once(this.server, 'listening');
  }

  async listenOnSocket(path: string): Promise<void> {
    await once(this.server.listen({ path }), 'listening');
  }

  async close(): Promise<void> {
    if (!this.server.listening) return;
    const closed = once(this.server, 'close');
    this.server.close();
    this.server.closeIdleConnections();
    await closed;
  }

  private async answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    try {
      const result = await this.result(request);
      send(response, 200, result ?? {});
    } catch (error) {
      const { status, exitCode } = error instanceof HttpError ? error : { status: 400, exitCode: exitCodeOf(error) };
      send(response, status, { error: error instanceof Error ? error.message : String(error), exitCode });
    }
  }

  private async result(request: IncomingMessage): Promise<unknown> {
    if (!this.isAuthorized(request.headers.authorization ?? ''))
      throw new HttpError(401, 'the bearer token is missing or wrong');
    const path = new URL(request.url ?? '/', 'http://lab').pathname;
    const route = this.routes[`${request.method} ${path}`];
    if (!route) throw new HttpError(404, `the lab has no ${request.method} ${path}`);
    return route(await bodyOf(request));
  }

  private isAuthorized(authorization: string): boolean {
    const expected = Buffer.from(`Bearer ${this.token}`);
    const found = Buffer.from(authorization);
    return expected.length === found.length && timingSafeEqual(expected, found);
  }
}

class HttpError extends Error {
  readonly exitCode = EXIT.failed;

  constructor(
    readonly status: number,
    message: string,
  ) {
    super(message);
  }
}

function exitCodeOf(error: unknown): number {
  return error instanceof LabError ? error.exitCode : EXIT.failed;
}

async function bodyOf(request: IncomingMessage): Promise<Record<string, unknown>> {
  const chunks: Buffer[] = [];
  let length = 0;
  for await (const chunk of request as AsyncIterable<Buffer>) {
    length += chunk.length;
    if (length > LARGEST_BODY) throw new HttpError(413, `the body is larger than ${LARGEST_BODY} bytes`);
    chunks.push(chunk);
  }
  const text = Buffer.concat(chunks).toString('utf8');
  if (text === '') return {};
  try {
    return JSON.parse(text) as Record<string, unknown>;
  } catch {
    throw new HttpError(400, 'the body is not valid JSON');
  }
}

function send(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { 'content-type': 'application/json', connection: 'close' });
  // JSON has no Infinity: a fault without a count is sent as null.
  response.end(JSON.stringify(body));
}
