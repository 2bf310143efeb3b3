import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { mock } from 'node:test';
import { gzipSync } from 'node:zlib';
import { pack } from 'tar-stream';
import { checksumFor, Downloader } from '../../tools/download';
import { temporaryFolder } from './fakes';

describe('checksum files', () => {
  const sum = 'a'.repeat(64);
  const other = 'b'.repeat(64);

  it('can list one file per line', () => {
    assert.equal(checksumFor('x', `${other}  y\n${sum}  x\n`), sum);
    assert.equal(checksumFor('x', `${sum} *x\n`), sum);
    assert.equal(checksumFor('x', `${sum}  ./x\n`), sum);
    assert.equal(checksumFor('x', `${other}  y\n`), undefined);
  });

  it('can contain only a checksum', () => {
    assert.equal(checksumFor('x', `${sum.toUpperCase()}\n`), sum);
    assert.equal(checksumFor('x', 'Not found\n'), undefined);
    assert.equal(checksumFor('x', ''), undefined);
  });
});

describe('downloads', () => {
  const folder = temporaryFolder();
  const files = new Map<string, Buffer>();
  let server: Server;
  let site = '';
  let failures = 0;
  /** What happens to the next requests for the program. */
  let troubles: ('cut' | 'reset' | 'late' | 'huge')[];

  beforeEach(async () => {
    files.clear();
    failures = 0;
    troubles = [];
    server = createServer((request, response) => {
      if (failures-- > 0) return void response.writeHead(503).end();
      if (request.url === '/moved/tool') return void response.writeHead(302, { location: '/tool' }).end();
      const body = files.get(request.url ?? '');
      const trouble = request.url === '/tool' ? troubles.shift() : undefined;
      if (trouble === 'reset') return void request.socket.resetAndDestroy();
      if (trouble === 'late') mock.timers.tick(25_000);
      if (trouble === 'huge') return void response.writeHead(200, { 'content-length': 2 ** 30 + 1 }).write('a');
      if (trouble === 'cut' && body) {
        response.writeHead(200, { 'content-length': body.length });
        return void response.write(body.subarray(0, body.length / 2), () => response.destroy());
      }
      response.writeHead(body ? 200 : 404).end(body);
    });
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    site = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });

  afterEach((done) => {
    server.close(done);
    server.closeAllConnections();
  });

  function publish(name: string, body: Buffer): { url: string; checksumUrl: string } {
    files.set(`/${name}`, body);
    files.set(`/${name}.sha256`, Buffer.from(createHash('sha256').update(body).digest('hex')));
    return { url: `${site}/${name}`, checksumUrl: `${site}/${name}.sha256` };
  }

  const target = () => join(folder.path, 'tool');

  it('follow a redirect to a large file', async () => {
    const large = Buffer.alloc(8 * 2 ** 20, 'program');
    await new Downloader().fetch({ ...publish('tool', large), url: `${site}/moved/tool` }, target());
    assert.ok(readFileSync(target()).equals(large));
  });

  it('use the proxy of the environment, and ignore an empty variable', async () => {
    const tunnels: unknown[] = [];
    server.on('connect', ({ url }, socket) => {
      tunnels.push(url);
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
    const { env } = process;
    const url = `${site.replace('http:', 'https:')}/tool`;
    process.env = { HTTPS_PROXY: site, https_proxy: '' };
    try {
      await assert.rejects(new Downloader().fetch({ url, checksumUrl: url }, target()), /is unreachable/);
    } finally {
      process.env = env;
    }
    assert.deepEqual(tunnels, [new URL(site).host]);
  });

  it('are saved when the checksum matches, also after a server error', async () => {
    failures = 1;
    await new Downloader().fetch(publish('tool', Buffer.from('program')), target());
    assert.equal(readFileSync(target(), 'utf8'), 'program');
    assert.deepEqual(readdirSync(folder.path), ['tool']);
  });

  it('are refused, and not started again, if the program or its checksum file is too large', async () => {
    const source = publish('tool', Buffer.from('program'));
    troubles = ['huge'];
    await assert.rejects(new Downloader().fetch(source, target()), /tool is larger than 1024 MiB/);
    files.set('/tool.sha256', Buffer.alloc(2 ** 20 + 1));
    await assert.rejects(new Downloader().fetch(source, target()), /sha256 is larger than 1 MiB/);
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('start again when the connection is cut', async () => {
    const large = Buffer.alloc(2 ** 20, 'program');
    troubles = ['cut', 'reset', 'cut'];
    await new Downloader([0, 0, 0]).fetch(publish('tool', large), target());
    assert.ok(readFileSync(target()).equals(large));
  });

  it('end, and leave no file, when every attempt is cut', async () => {
    troubles = ['cut', 'cut'];
    await assert.rejects(
      new Downloader([0]).fetch(publish('tool', Buffer.alloc(2 ** 20)), target()),
      /was interrupted/,
    );
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('wait for the answer on a slow line', async () => {
    troubles = ['late'];
    mock.timers.enable({ apis: ['setTimeout'] });
    await new Downloader([])
      .fetch(publish('tool', Buffer.from('program')), target())
      .finally(() => mock.timers.reset());
    assert.equal(readFileSync(target(), 'utf8'), 'program');
  });

  it('can be a file in an archive', async () => {
    const archive = pack();
    archive.entry({ name: 'tool/README' }, 'read me');
    archive.entry({ name: 'tool/tool' }, 'program');
    archive.finalize();
    const source = publish('tool.tar.gz', gzipSync(await buffer(archive)));
    await new Downloader().fetch({ ...source, archiveMember: 'tool/tool' }, target());
    assert.equal(readFileSync(target(), 'utf8'), 'program');
    await assert.rejects(
      new Downloader().fetch({ ...source, archiveMember: 'tool/other' }, target()),
      /does not contain tool\/other/,
    );
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('are rejected and deleted when the checksum does not match', async () => {
    const source = publish('tool', Buffer.from('program'));
    files.set('/tool', Buffer.from('something else'));
    await assert.rejects(new Downloader().fetch(source, target()), /its SHA-256 is \w{64}, not \w{64}/);
    assert.deepEqual(readdirSync(folder.path), []);
  });

  it('fail when the file does not exist', async () => {
    const source = { url: `${site}/nothing`, checksumUrl: `${site}/nothing.sha256` };
    await assert.rejects(new Downloader().fetch(source, target()), /status 404/);
  });

  it('do not retry an unreachable host', async () => {
    const source = publish('tool', Buffer.from('program'));
    const downloader = new Downloader();
    await new Promise((resolve) => server.close(resolve));
    await assert.rejects(downloader.fetch(source, target()), /unreachable/);
    await new Promise<void>((resolve) => server.listen(Number(new URL(site).port), '127.0.0.1', resolve));
    await assert.rejects(downloader.fetch(source, target()), /unreachable/);
  });
});
