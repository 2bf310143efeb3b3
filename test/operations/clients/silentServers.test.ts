import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { connect, createServer, type AddressInfo, type Server } from 'node:net';
import { exchange } from '../../../operations/src/clients/http';
import type { Kubeconfig } from '../../../operations/src/clients/kubeconfig';
import { openPort } from '../../../operations/src/clients/portForward';
import { startTls } from '../../../operations/src/systems/linstor/client/tls';

describe('a server that accepts the connection and says nothing', () => {
  let server: Server;
  let port: number;

  beforeEach(async () => {
    server = createServer((socket) => socket.on('error', () => undefined).resume());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  // Ends only when the client has closed its connection.
  afterEach(() => once(server.close(), 'close'));

  it('ends a request whose agent is still opening the connection', async () => {
    const agent = Object.assign(new Agent(), { createConnection: () => undefined });
    await assert.rejects(exchange(request, { agent, host: '127.0.0.1', port }, undefined, 20), /no answer within/);
  });

  it('ends a port-forward', async () => {
    const config: Kubeconfig = {
      getCurrentCluster: () => ({ server: `http://127.0.0.1:${port}` }),
      applyToHTTPSOptions: () => Promise.resolve(),
    };
    await assert.rejects(openPort(config, 'piraeus', 'linstor-0', 3370, 100), /port-forward to linstor-0: .*timed out/);
  });

  it("ends the handshake with LINSTOR's controller", async () => {
    const stream = connect(port, '127.0.0.1');
    await once(stream, 'connect');
    await assert.rejects(startTls(stream, 'linstor', { cert: '', key: '', ca: '' }, 20), /no TLS handshake within/);
  });
});
