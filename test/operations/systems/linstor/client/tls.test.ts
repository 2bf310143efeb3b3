import assert from 'node:assert/strict';
import { connect, createServer, type AddressInfo } from 'node:net';
import { LinstorController, startLinstor } from '../../../../../lab/linstor/index';
import { FASTEST } from '../../../../../lab/world/durations';
import { EventLog } from '../../../../../lab/world/events';
import { Faults } from '../../../../../lab/world/faults';
import { createAuthority, issue, type Authority } from '../../../../../lab/world/certificates';
import { LinstorClient } from '../../../../../operations/src/systems/linstor/client/client';
import { linstorTransport } from '../../../../../operations/src/systems/linstor/client';
import { type Kubernetes } from '../../../../../operations/src/clients/kubernetes';
import { testAddress, testNetwork } from '../../../../support/network';

const ADDRESS = testAddress(104, '0.9');
const SERVICE = 'linstor-controller.piraeus.svc';

/** A controller like one from the Piraeus operator with `apiTLS`, and an API server that forwards to it. */
describe('a LINSTOR controller with TLS', () => {
  const over = new AbortController();
  let ports: { plain: number; tls: number };
  let authority: Authority;
  let secret: Record<string, string> | undefined;
  let asked: string[];

  before(async () => {
    authority = await createAuthority({ commonName: 'linstor-api-ca', algorithm: 'ecdsa' });
    const server = await issue(authority, { commonName: 'linstor-controller', dns: [SERVICE], ips: [ADDRESS] });
    ports = { plain: await freePort(), tls: await freePort() };
    const world = {
      clock: { now: () => Date.now(), delay: () => new Promise<void>(() => undefined) },
      durations: { ...FASTEST, reconcile: Infinity },
      events: new EventLog(() => Date.now()),
      faults: new Faults(),
      network: testNetwork(104),
      inventory: { hosts: [], storages: [] },
      directory: '/nonexistent',
      signal: over.signal,
    };
    const tls = { port: ports.tls, ...server, ca: authority.crt };
    await startLinstor(world, new LinstorController(world), { address: ADDRESS, port: ports.plain, tls });
  });

  beforeEach(async () => {
    asked = [];
    const client = await issue(authority, { commonName: 'linstor-client', client: true });
    secret = { 'tls.crt': client.crt, 'tls.key': client.key, 'ca.crt': authority.crt };
  });

  after(() => over.abort());

  const kubernetes = {
    get: (path: string) => {
      asked.push(path);
      const data = Object.entries(secret ?? {}).map(([key, text]) => [key, Buffer.from(text).toString('base64')]);
      return Promise.resolve(secret && { data: Object.fromEntries(data) });
    },
    list: () =>
      Promise.resolve([{ metadata: { name: 'c-0' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } }]),
    openPort: (_namespace: string, _pod: string, port: number) =>
      Promise.resolve(connect(port === 3371 ? ports.tls : ports.plain, ADDRESS)),
  } as unknown as Kubernetes;
  const client = (more: { url?: string; clientSecret?: string }): LinstorClient =>
    new LinstorClient(linstorTransport(kubernetes, { namespace: 'piraeus', selector: 'app=linstor', ...more }));

  it('is reached through the API server on port 3371, with the certificate of the client secret', async () => {
    assert.deepEqual(await client({ clientSecret: 'linstor-client-tls' }).nodes(), []);
    assert.deepEqual(asked, ['/api/v1/namespaces/piraeus/secrets/linstor-client-tls']);
  });

  it('is also reached at its URL', async () => {
    const url = `https://${ADDRESS}:${ports.tls}`;
    assert.deepEqual(await client({ url, clientSecret: 'linstor-client-tls' }).nodes(), []);
  });

  it('causes an error with the missing setting if the port without TLS is used', async () => {
    for (const access of [{}, { url: `http://${ADDRESS}:${ports.plain}` }]) {
      await assert.rejects(client(access).nodes(), /TLS.* set linstor\.clientSecret/);
    }
  });

  it('causes an error that names the invalid secret, but not its content', async () => {
    secret = { ...secret, 'tls.crt': '' };
    const wrong = client({ clientSecret: 'other' });
    await assert.rejects(wrong.nodes(), /piraeus\/other .*tls\.crt.* a secret without/);
    secret = undefined;
    await assert.rejects(wrong.nodes(), /found no such secret/);
  });
});

async function freePort(): Promise<number> {
  const probe = createServer().listen(0, ADDRESS);
  await new Promise((resolve) => probe.once('listening', resolve));
  const { port } = probe.address() as AddressInfo;
  await new Promise((resolve) => probe.close(resolve));
  return port;
}
