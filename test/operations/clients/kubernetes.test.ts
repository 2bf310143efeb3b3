import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { Worker } from 'node:worker_threads';
import { KubernetesClient, KubernetesUnreachable } from '../../../operations/src/clients/kubernetes';
import { VirtualClock } from '../support/virtualClock';
import { kubeconfigOf, localServer, type Handler } from './localServer';

const LEASE = '/apis/coordination.k8s.io/v1/namespaces/a/leases/prox-ops-rollout';

/** Listens, and then blocks its thread. Once its queue is full, the kernel ignores new connections. */
const SILENT_SERVER = `
  const server = require('node:net').createServer().listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => {
    require('node:worker_threads').parentPort.postMessage(server.address().port);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60000);
  });`;

describe('Kubernetes client', () => {
  let client: KubernetesClient;
  let clock: VirtualClock;
  let handle: Handler;
  const sockets = new Set<Socket>();
  const api = localServer((...request) => handle(...request));
  api.server.on('connection', (socket) => sockets.add(socket));

  beforeEach(() => {
    sockets.clear();
    clock = new VirtualClock();
    client = new KubernetesClient(kubeconfigOf(api.url), clock);
  });

  const answer = (response: ServerResponse, status: number, body: object): void => {
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  };

  it('reaches an API with an IPv6 address', async () => {
    const own = createServer((_, response) => void response.end('{}')).listen(0, '::1');
    await once(own, 'listening');
    const there = new KubernetesClient(kubeconfigOf(`http://[::1]:${(own.address() as AddressInfo).port}`), clock, 0);
    assert.deepEqual(await there.get(LEASE), {});
    own.close();
  });

  for (const [what, fail] of [
    ['does not answer', (response: ServerResponse) => void response.socket?.end('no HTTP')],
    ['has no etcd', (response: ServerResponse) => answer(response, 500, { message: 'etcdserver: request timed out' })],
  ] as const)
    it(`uses another control plane for a while if the API server at the VIP ${what}`, async () => {
      const asked: string[] = [];
      handle = ({ url = '' }, response) => {
        asked.push(url.split('/')[1] ?? '');
        return url.startsWith('/c2') ? answer(response, 200, {}) : fail(response);
      };
      client = new KubernetesClient(kubeconfigOf(`${api.url}/vip`), clock, 0, [`${api.url}/c1`, `${api.url}/c2`]);
      await client.get(LEASE);
      await client.get(LEASE);
      assert.notEqual(await client.notReady(), undefined);
      await clock.run(clock.delay(31_000));
      await client.get(LEASE);
      assert.equal(asked.join(' '), 'vip c1 c2 c2 vip vip c1 c2');
    });

  it('asks the next control plane after a short wait for a machine without power', async () => {
    const silent = new Worker(SILENT_SERVER, { eval: true, execArgv: [] });
    const [port] = await once(silent, 'message');
    const queue = [1, 2, 3].map(() => connect(port, '127.0.0.1').on('error', () => undefined));
    const ask = (host: string, other: number) =>
      new KubernetesClient(kubeconfigOf(`http://${host}:${port}`), clock, 0, [`http://127.0.0.1:${other}`]).get(LEASE);
    handle = (_, response) => answer(response, 200, {});
    try {
      const [found] = await Promise.all([
        ask('127.0.0.1', api.port),
        assert.rejects(ask('127.0.0.1', 1), /no connection within 4 s/),
        assert.rejects(ask('localhost', 1), /no connection within 4 s/),
      ]);
      assert.deepEqual(found, {});
    } finally {
      for (const socket of queue) socket.destroy();
      await silent.terminate();
    }
  });

  it('uses a connection again, unless the server has closed it', async () => {
    handle = (_, response) => answer(response, 200, {});
    for (let request = 0; request < 3; request++) await client.get(LEASE);
    assert.equal(sockets.size, 1);
    handle = (request) => {
      handle = (_, response) => answer(response, 200, {});
      request.socket.destroy();
    };
    await client.get(LEASE);
    assert.deepEqual([sockets.size, clock.elapsed()], [2, 0]);
  });

  it('uses no old connection after an error', async () => {
    handle = (_, response) => answer(response, 200, {});
    await Promise.all([client.get(LEASE), client.get(LEASE)]);
    assert.equal(sockets.size, 2);
    handle = (_, response) => {
      handle = (__, next) => answer(next, 200, {});
      response.socket?.end('no HTTP');
    };
    await clock.run(client.get(LEASE));
    assert.equal(sockets.size, 3);
  });

  it('sends its token, and returns undefined for a missing object', async () => {
    const seen: string[] = [];
    handle = (request, response) => {
      seen.push(`${request.method} ${request.url} ${request.headers.authorization}`);
      if (request.url === '/api/v1/nodes/w1') return answer(response, 200, { metadata: { name: 'w1' } });
      answer(response, 404, { kind: 'Status', reason: 'NotFound', message: 'nodes "w2" not found' });
    };
    assert.deepEqual(await client.get('/api/v1/nodes/w1'), { metadata: { name: 'w1' } });
    assert.equal(await client.get('/api/v1/nodes/w2'), undefined);
    assert.equal(await client.list('/apis/ceph.rook.io/v1/cephclusters'), undefined);
    assert.equal(seen[0], 'GET /api/v1/nodes/w1 Bearer token-of-the-test');
  });

  it('reports why the API server is not ready, or that it does not answer', async () => {
    handle = (request, response) => {
      assert.equal(request.url, '/readyz');
      response
        .writeHead(500)
        .end('[+]ping ok\n[-]etcd failed: reason withheld\n[-]poststarthook/rbac failed\nreadyz check failed');
    };
    assert.equal(await client.notReady(), 'not ready: etcd, poststarthook/rbac');
    handle = (_request, response) => void response.writeHead(200).end('ok');
    assert.equal(await client.notReady(), undefined);
    const absent = new KubernetesClient(kubeconfigOf('http://127.0.0.1:1'), clock);
    assert.match((await absent.notReady()) ?? '', /^no answer from 127\.0\.0\.1:1: .*ECONNREFUSED/);
  });

  it('lists with selectors, and returns an empty list', async () => {
    handle = (request, response) => {
      assert.equal(request.url, '/api/v1/pods?fieldSelector=spec.nodeName%3Dw1');
      answer(response, 200, { items: null });
    };
    assert.deepEqual(await client.list('/api/v1/pods', { fieldSelector: 'spec.nodeName=w1' }), []);
  });

  it('marks a dry run in the query, which admission sees, too', async () => {
    handle = ({ url }, response) => answer(response, 201, { url });
    const path = '/api/v1/namespaces/a/pods/b/eviction';
    assert.deepEqual(await client.dryRun(path, {}), { url: `${path}?dryRun=All` });
  });

  it('sends a JSON merge patch', async () => {
    handle = (request, response, body) => {
      assert.equal(request.headers['content-type'], 'application/merge-patch+json');
      assert.deepEqual(JSON.parse(body), { spec: { unschedulable: null } });
      answer(response, 200, {});
    };
    await client.patch('/api/v1/nodes/w1', { spec: { unschedulable: null } });
  });

  it('does not retry a refused eviction, and reports the budget that forbids it', async () => {
    let requests = 0;
    handle = (_request, response) => {
      requests += 1;
      const details = {
        causes: [{ reason: 'DisruptionBudget', message: 'The disruption budget web needs 2 healthy pods' }],
      };
      answer(response, 429, { reason: 'TooManyRequests', message: 'Cannot evict pod.', details });
    };
    const evicting = client.create('/api/v1/namespaces/a/pods/b/eviction', {});
    await assert.rejects(evicting, { name: 'KubernetesError', status: 429, explanation: /evict pod.*budget web/ });
    assert.equal(requests, 1);
  });

  it('retries if the server is overloaded or etcd has no leader', async () => {
    const answers = [
      [429, { message: 'too many requests' }],
      [500, { message: 'etcdserver: leader changed' }],
      [503, { message: 'not ready' }],
      [200, { ok: true }],
    ] as [number, object][];
    const at = (index: number): [number, object] => answers[index] ?? [500, {}];
    let requests = 0;
    handle = (_request, response) => answer(response, ...at(requests++));
    assert.deepEqual(await clock.run(client.replace(LEASE, {})), { ok: true });
    assert.equal(requests, 4);
  });

  it('reports a conflict and other errors of a write without a retry', async () => {
    handle = (_request, response) => answer(response, 409, { reason: 'Conflict', message: 'modified' });
    await assert.rejects(client.replace(LEASE, {}), /PUT \S+prox-ops-rollout: 409 modified/);
    handle = (_request, response) => answer(response, 500, { message: 'webhook failed' });
    await assert.rejects(client.create('/apis/coordination.k8s.io/v1/namespaces/a/leases', {}), /500 webhook failed/);
  });

  it('retries broken connections for a limited time', async () => {
    let cuts = 3;
    handle = (request, response) => {
      if (cuts-- > 0) return void request.socket.destroy();
      answer(response, 200, { metadata: { name: 'x' } });
    };
    assert.ok(await clock.run(client.get('/api/v1/nodes/x')));
    cuts = Infinity;
    const before = clock.now();
    await assert.rejects(clock.run(client.get('/api/v1/nodes/x')), KubernetesUnreachable);
    assert.ok(clock.now() - before <= 40_000);
  });

  it('reports every event of a watch except bookmarks, until the server ends it', async () => {
    handle = (request, response) => {
      assert.match(request.url ?? '', /watch=true/);
      const events = ['ADDED', 'BOOKMARK', 'MODIFIED'].map((type) => JSON.stringify({ type, object: {} }));
      response.writeHead(200).end(`${events.join('\n')}\n`);
    };
    let changes = 0;
    await client.watch('/api/v1/pods', {}, () => void changes++, new AbortController().signal);
    assert.equal(changes, 2);
  });

  it('closes the connection of a stopped watch', async () => {
    const stop = new AbortController();
    const closed = new Promise<void>((resolve) => {
      handle = (request, response) => {
        request.socket.on('close', () => resolve());
        response.writeHead(200).write('\n');
        setImmediate(() => stop.abort());
      };
    });
    await client.watch('/api/v1/pods', {}, () => undefined, stop.signal);
    await closed;
  });

  it('ends a refused watch without an error, because the next read reports the problem', async () => {
    handle = (_request, response) => answer(response, 403, { message: 'forbidden' });
    await client.watch('/api/v1/pods', {}, () => assert.fail(), new AbortController().signal);
  });
});
