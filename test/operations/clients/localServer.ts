import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

export type Handler = (request: IncomingMessage, response: ServerResponse, body: string) => void;

/** Starts an HTTP server before each test, and stops it afterwards. Call it inside a `describe`. */
export function localServer(handle: Handler): { server: Server; port: number; url: string } {
  const server = createServer((request, response) => {
    let body = '';
    request.on('data', (chunk) => (body += chunk)).on('end', () => handle(request, response, body));
  });
  const local = { server, port: 0, url: '' };
  beforeEach(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    local.port = (server.address() as AddressInfo).port;
    local.url = `http://127.0.0.1:${local.port}`;
  });
  afterEach(async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  });
  return local;
}

export function kubeconfigOf(server: string): string {
  return JSON.stringify({
    'current-context': 'test',
    clusters: [{ name: 'test', cluster: { server, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'test', user: { token: 'token-of-the-test' } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
  });
}
