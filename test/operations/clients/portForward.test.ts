import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { KubernetesClient } from '../../../operations/src/clients/kubernetes';
import { LinstorClient } from '../../../operations/src/systems/linstor/client/client';
import { forwardTransport } from '../../../operations/src/systems/linstor/client/forward';
import { VirtualClock } from '../support/virtualClock';
import { kubeconfigOf, localServer } from './localServer';

interface Channel {
  on(event: 'message', listener: (data: Buffer) => void): void;
  on(event: 'close', listener: () => void): void;
  send(data: Buffer): void;
  close(): void;
}
// The package has no types; @kubernetes/client-node brings it.
// eslint-disable-next-line @typescript-eslint/no-require-imports
const { WebSocketServer } = require('ws') as {
  WebSocketServer: new (options: object) => {
    handleUpgrade(request: unknown, socket: unknown, head: unknown, done: (channel: Channel) => void): void;
  };
};

const ACCESS = { namespace: 'piraeus', selector: 'app=linstor' };

describe('LINSTOR through the API server', () => {
  let pods: object[];
  let forwarded: string[];
  let refuse = '';
  const open = new Set<Socket>();

  beforeEach(() => {
    refuse = '';
    forwarded = [];
    pods = [pod('linstor-0', true)];
  });
  afterEach(() => open.forEach((socket) => socket.destroy()));

  const controller = localServer((request, response, body) => {
    // Large enough for several frames.
    const nodes = Array.from({ length: 2000 }, (_, index) => ({ name: `node-${index}`, type: 'SATELLITE' }));
    response.end(JSON.stringify(request.method === 'GET' ? nodes : [{ ret_code: 1, message: body }]));
  });
  const api = localServer((_request, response) => response.end(JSON.stringify({ items: pods })));
  const channels = new WebSocketServer({ noServer: true, handleProtocols: () => 'v4.channel.k8s.io' });
  api.server.on('upgrade', (request, socket, head) => {
    open.add(socket as Socket);
    forwarded.push(request.url ?? '');
    channels.handleUpgrade(request, socket, head, (channel) => bridge(channel));
  });

  /** Simulates the kubelet: both streams begin with the port's number. */
  const bridge = (channel: Channel): void => {
    channel.send(Buffer.from([0, 0x2a, 0x0d]));
    channel.send(Buffer.from([1, 0x2a, 0x0d]));
    if (refuse) return channel.send(Buffer.concat([Buffer.from([1]), Buffer.from(refuse)]));
    const socket = connect(controller.port, '127.0.0.1');
    open.add(socket);
    socket.on('data', (data: Buffer) => channel.send(Buffer.concat([Buffer.from([0]), data])));
    socket.on('close', () => channel.close());
    channel.on('message', (data) => data[0] === 0 && socket.write(data.subarray(1)));
    channel.on('close', () => socket.destroy());
  };

  const client = (): LinstorClient =>
    new LinstorClient(forwardTransport(new KubernetesClient(kubeconfigOf(api.url), new VirtualClock(), 0), ACCESS));

  it('reads and writes through the controller’s pod', async () => {
    const linstor = client();
    assert.equal((await linstor.nodes()).length, 2000);
    assert.equal((await linstor.restore('w1'))[0]?.message, '{}');
    assert.deepEqual(forwarded, Array(2).fill('/api/v1/namespaces/piraeus/pods/linstor-0/portforward?ports=3370'));
  });

  it('finds the pod again for every connection, because a drain may have moved it', async () => {
    const linstor = client();
    await linstor.nodes();
    pods = [
      pod('linstor-0', true, { deletionTimestamp: '2026-01-01T00:00:00Z' }),
      pod('linstor-1', false),
      pod('linstor-2', true),
    ];
    await linstor.nodes();
    assert.match(forwarded[1] ?? '', /linstor-2/);
  });

  it('throws if no pod is Ready, and reports the pods that exist', async () => {
    pods = [pod('linstor-1', false)];
    await assert.rejects(client().nodes(), { name: 'LinstorUnreachable', message: /not Ready: linstor-1/ });
  });

  it('throws with the kubelet’s message if nothing listens in the pod', async () => {
    refuse = 'an error occurred forwarding 3370: connection refused';
    await assert.rejects(client().nodes(), { name: 'LinstorUnreachable', message: /connection refused/ });
  });
});

function pod(name: string, ready: boolean, metadata: object = {}): object {
  return {
    metadata: { name, ...metadata },
    status: { conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }] },
  };
}
