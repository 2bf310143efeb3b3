import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { stateLocation } from '../../../../driver/engine/locks/location';
import { S3Files, UnresponsiveBucket } from '../../../../driver/engine/locks/s3Files';

describe('the files in a bucket', () => {
  const own = process.env;
  let server: Server;
  let requests: IncomingMessage[];
  let answer: (request: IncomingMessage, response: ServerResponse) => void;

  beforeEach(async () => {
    process.env = { AWS_ACCESS_KEY_ID: 'dummy', AWS_SECRET_ACCESS_KEY: 'dummy', AWS_EC2_METADATA_DISABLED: 'true' };
    requests = [];
    answer = (_request, response) => response.end();
    server = createServer((request, response) => {
      requests.push(request);
      request.resume().on('end', () => answer(request, response));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
  });
  afterEach(() => {
    process.env = own;
    server.close().closeAllConnections();
  });

  function files(parameters = '', silence?: number): S3Files {
    const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const location = stateLocation(`s3://states?endpoint=${endpoint}&s3ForcePathStyle=true&region=x${parameters}`, '.');
    assert.equal(location?.kind, 's3');
    return new S3Files(location, silence);
  }

  it('gives up on a server that accepts the connection and does not answer', async () => {
    answer = () => undefined;
    const silent = files('', 50);
    const calls = [silent.list('locks'), silent.read('one'), silent.write('one', 'text'), silent.remove('one')];
    const message = /states at 127\.0\.0\.1:\d+ .* 0\.05 s/;
    await Promise.all(calls.map((call) => assert.rejects(call, message)));
  });

  it('gives up on a server that stops in the middle of a file', async () => {
    answer = (_request, response) => response.writeHead(200, { 'content-length': 100 }).write('half');
    await assert.rejects(buffer(files('', 200).readStream('one')), UnresponsiveBucket);
  });

  it('refuses a file or a list that is too large, and does not ask again', async () => {
    answer = (_request, response) => Readable.from(Array(300).fill(Buffer.alloc(2 ** 20))).pipe(response);
    const message = /states at 127\.0\.0\.1:\d+ could not be read: .* larger than 256 MiB\. Check/;
    await assert.rejects(files().read('one'), message);
    await assert.rejects(files().list('locks'), message);
    assert.equal(requests.length, 2);
  });

  it('gives up on a list that has no last page', async () => {
    answer = (_request, response) =>
      response.end(`<Result><NextContinuationToken>${requests.length}</NextContinuationToken></Result>`);
    await assert.rejects(files().list('locks'), /more than 500 pages/);
  });

  it('sends a CRC32 to another server than AWS only if the address or the environment asks for it', async () => {
    await files().write('one', 'text');
    await files('&request_checksum_calculation=when_supported').write('one', 'text');
    process.env.AWS_REQUEST_CHECKSUM_CALCULATION = 'when_supported';
    await files().write('one', 'text');
    await files('&request_checksum_calculation=when_required').write('one', 'text');
    const sums = requests.map(({ headers }) => Object.keys(headers).filter((name) => /crc32|md5/.test(name)));
    assert.deepEqual(sums.flat(), ['content-md5', 'x-amz-checksum-crc32', 'x-amz-checksum-crc32', 'content-md5']);
  });

  it('removes the parts of an upload that has failed', async () => {
    answer = ({ method }, response) =>
      response.end(method === 'POST' ? '<Result><UploadId>upload</UploadId></Result>' : '');
    async function* content(): AsyncGenerator<Buffer> {
      yield await Promise.resolve(Buffer.alloc(9 * 2 ** 20));
      throw new Error('the disk has failed');
    }
    await assert.rejects(files().writeStream('one', content()), /the disk has failed/);
    assert.deepEqual(
      requests.map(({ method, url = '' }) => `${method} ${/uploads|uploadId=\w+/.exec(url)?.[0]}`),
      ['POST uploads', 'PUT uploadId=upload', 'DELETE uploadId=upload'],
    );
  });
});
