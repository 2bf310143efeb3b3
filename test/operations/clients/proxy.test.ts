import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, get, type Server } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { type Duplex, pipeline } from 'node:stream';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { repositoryFrom } from '../../../driver/features/automation/ci/github';
import { factoryList } from '../../../driver/plan/rules/unknownReleases';
import { send } from '../../../driver/show/notify/send';
import { createAuthority, issue } from '../../../lab/world/certificates';
import { fetchThroughProxy } from '../../../operations/src/clients/proxy';
import { Downloader } from '../../../tools/download';
import { savedVariables } from '../../support/variables';
import { temporaryFolder } from '../../tools/fakes';
import { localServer } from './localServer';

const BODY = '["v1.14.8"]';

describe('requests behind a proxy', () => {
  const folder = temporaryFolder();
  const trusted = getCACertificates();
  const proxy = localServer((_, response) => response.end('plain'));
  let server: Server;
  let site: string;
  let tunnels: number;
  let restore: () => void;

  before(async () => {
    const authority = await createAuthority({ commonName: 'test', algorithm: 'ecdsa' });
    const { crt: cert, key } = await issue(authority, { commonName: 'site', ips: ['127.0.0.1'], server: true });
    setDefaultCACertificates([authority.crt]);
    server = createServer({ cert, key }, ({ url }, response) => {
      response.setHeader('connection', 'close');
      if (url === '/moved') response.writeHead(302, { location: '/list' }).end();
      else response.end(url === '/sum' ? createHash('sha256').update(BODY).digest('hex') : BODY);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    site = `https://127.0.0.1:${port}`;
    proxy.server.on('connect', (_, client: Duplex) => {
      tunnels++;
      const target = connect(port, '127.0.0.1', () => client.write('HTTP/1.1 200 OK\r\n\r\n'));
      pipeline(client, target, client, () => client.destroy());
    });
  });

  after(() => {
    setDefaultCACertificates(trusted);
    server.close();
  });

  beforeEach(() => {
    tunnels = 0;
    restore = savedVariables();
    for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) delete process.env[name];
    process.env.HTTPS_PROXY = proxy.url;
  });

  afterEach(() => restore());

  it('reach the notification service, GitHub and the image factory through it', async () => {
    await send(`${site}/topic`, {}, { timeout: 60_000, longestPause: 0, signal: new AbortController().signal });
    const { api } = repositoryFrom({
      GITHUB_API_URL: site,
      GITHUB_REPOSITORY: 'a/b',
      GITHUB_TOKEN: 'token-of-the-test',
    });
    assert.equal((await api.request('GET /list')).status, 200);
    assert.deepEqual(await factoryList(site, 'list'), ['v1.14.8']);
    assert.equal(tunnels, 3);
  });

  it('download a tool through it, also after a redirect', async () => {
    const target = join(folder.path, 'tool');
    await new Downloader().fetch({ url: `${site}/moved`, checksumUrl: `${site}/sum` }, target);
    assert.deepEqual([readFileSync(target, 'utf8'), tunnels], [BODY, 3]);
  });

  it('follow a redirect through it, and accept its address without a scheme', async () => {
    process.env.HTTPS_PROXY = new URL(proxy.url).host;
    assert.equal(await (await fetchThroughProxy(`${site}/moved`)).text(), BODY);
    assert.equal(tunnels, 2);
  });

  it('go directly to a host in NO_PROXY, and to a server without TLS', async () => {
    process.env.HTTP_PROXY = proxy.url;
    assert.equal(await (await fetchThroughProxy(proxy.url)).text(), 'plain');
    process.env.NO_PROXY = 'example.com,127.0.0.1';
    assert.equal(await (await fetchThroughProxy(site)).text(), BODY);
    assert.equal(tunnels, 0);
  });

  it('leave the direct route to all other clients, even while one is under way', async () => {
    const proxied = fetchThroughProxy(site).then((response) => response.text());
    await Promise.all([proxied, once(get(site), 'response'), fetch(site).then((response) => response.text())]);
    assert.equal(tunnels, 1);
  });
});
