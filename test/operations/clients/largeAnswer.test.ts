import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { exchange } from '../../../operations/src/clients/http';

describe('an endless answer', () => {
  it('ends with an error that names the limit', async () => {
    const chunk = Buffer.alloc(2 ** 20);
    const server = createServer((_, response) => Readable.from(Array(400).fill(chunk)).pipe(response));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const answer = exchange(request, { hostname: '127.0.0.1', port }, undefined, 60_000);
    await assert.rejects(answer, /larger than 256 MiB/).finally(() => server.close());
  });
});
