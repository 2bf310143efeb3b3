import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { KubernetesClient } from '@prox-ops/operations/clients/kubernetes';
import { realClock } from '@prox-ops/operations/runtime/time/clock';
import { Alertmanager } from '../../driver/rollout/silences/alertmanager';
import { NodeSilences } from '../../driver/rollout/silences/nodeSilences';
import { serviceTransport, urlTransport } from '../../driver/rollout/silences/transport';
import type { RunOutcome } from '../../driver/run/outcomes';
import { RunLog } from '../../driver/run/runLog';
import { emptyProject } from '../driver/features/backup/sample';
import { RealAlertmanager, until } from '../support/alertmanager';

interface Channel {
  on(event: string, listener: (data: Buffer) => void): void;
  send(data: Buffer): void;
  close(): void;
}
// eslint-disable-next-line @typescript-eslint/no-require-imports -- the package has no types
const { WebSocketServer } = require('ws') as {
  WebSocketServer: new (options: object) => {
    handleUpgrade(request: IncomingMessage, socket: Duplex, head: Buffer, done: (channel: Channel) => void): void;
  };
};

const MINUTE = 60_000;
const ADDRESSES = { w1: ['10.0.0.1'], w6: ['10.0.0.6', 'fd00::6'] };
const ALERTS = {
  NotReady: { node: 'w1' },
  ExporterDown: { instance: '10.0.0.1:9100' },
  OtherName: { node: 'w11' },
  OtherAddress: { instance: '10.0.0.11:9100' },
  NoAddress: { instance: '10-0-0-1' },
  OverIpv6: { instance: '[fd00::6]:9100' },
  Watchdog: {},
};
const OF_W1 = ['ExporterDown', 'NotReady'];

describe('silences in a real Alertmanager', function () {
  this.timeout(120_000);
  const project = emptyProject();
  let real: RealAlertmanager;
  let servers: Server[];
  let runs: NodeSilences[];

  before(async function () {
    this.timeout(600_000);
    real = await RealAlertmanager.prepare();
  });
  beforeEach(async () => {
    [servers, runs] = [[], []];
    await real.start();
  });
  afterEach(async () => {
    for (const silences of runs) await silences.close(0);
    for (const server of servers) server.close().closeAllConnections();
    await real.stop();
  });

  function run({
    transport = urlTransport(real.url),
    settings = {},
    times = {},
    login = undefined as string | undefined,
  } = {}) {
    const log = new RunLog(project.directory, 'run-1');
    const silences = new NodeSilences(
      { log, runId: 'run-1', holder: 'me@laptop:7' },
      new Alertmanager(transport, login),
      { labels: ['node', 'instance'], alerts: [], match: {}, ...settings },
      ADDRESSES,
      { lifetime: 10 * MINUTE, renewal: MINUTE, afterwards: 5 * MINUTE, ...times },
    );
    runs.push(silences);
    const logged = () => log.events.filter(({ type }) => type === 'progress' || type === 'notice');
    return {
      /** Returns when the run has logged the silences, or their failure. */
      start: async (node = 'w1') => {
        const before = logged().length;
        log.emit({ type: 'node.started', node, index: 0, of: 1, to: 'v1.13.0' });
        await until('a line about the silences', () => logged().length > before);
      },
      end: async (outcome: RunOutcome) => {
        log.emit({ type: 'node.finished', node: 'w1', outcome, ms: 1 });
        await silences.close(MINUTE);
      },
      notices: () => log.events.flatMap((event) => (event.type === 'notice' ? event.message : [])),
    };
  }

  async function listen(server: Server): Promise<string> {
    servers.push(server.listen(0, '127.0.0.1'));
    await once(server, 'listening');
    return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  it('cover the name and the address of the node in progress, and no other node', async () => {
    const { start } = run();
    await start();
    assert.deepEqual(await real.silenced(ALERTS), OF_W1);
    await start('w6');
    assert.deepEqual(await real.silenced(ALERTS), [...OF_W1, 'OverIpv6']);
  });

  it('cover named alerts, whose names are no patterns, and only those of this cluster', async () => {
    await run({ settings: { alerts: ['etcd (down)', '.*'], match: { cluster: 'home.*' } } }).start();
    const alerts = {
      'etcd (down)': { cluster: 'home.*' },
      Watchdog: { cluster: 'home.*' },
      Ours: { cluster: 'home.*', node: 'w1' },
      Theirs: { cluster: 'homelab', node: 'w1' },
    };
    assert.deepEqual(await real.silenced(alerts), ['Ours', 'etcd (down)']);
  });

  it('end soon after their node is back', async () => {
    const { start, end, notices } = run();
    await start();
    const [before] = await real.silences();
    await end('replaced');
    const after = (await real.silences()).find(({ id }) => id === before?.id);
    assert.equal(after?.status.state, 'active');
    assert.ok(after.endsAt < before!.endsAt);
    assert.deepEqual(notices(), []);
  });

  it('end at once if the run leaves its node out of service', async () => {
    const { start, end } = run();
    await start();
    await end('unfinished');
    assert.deepEqual(await real.silenced(ALERTS), []);
  });

  it('expire if their run no longer renews them', async () => {
    await run({ times: { lifetime: 3000, renewal: 60 * MINUTE } }).start();
    assert.equal((await real.silences()).length, 2);
    await until('no silenced alert', async () => (await real.silenced(ALERTS)).length === 0);
  });

  it('are renewed, and recreated after Alertmanager has lost them', async () => {
    const { start, notices } = run({ times: { renewal: 200 } });
    await start();
    const [first] = await real.silences();
    await until('a later end', async () =>
      (await real.silences()).some(({ id, endsAt }) => id === first?.id && endsAt > first.endsAt),
    );
    assert.equal((await real.silences()).length, 2);
    await real.stop();
    await until('a notice', () => notices().length > 0);
    await real.start();
    await until('new silences', async () => (await real.silenced(ALERTS)).length === 2);
    assert.equal(notices().length, 1);
  });

  it('are only a notice if another server answers, which gets the login', async () => {
    const logins = new Set<string | undefined>();
    const url = await listen(
      createServer((request, response) => {
        logins.add(`${request.url} ${request.headers.authorization}`);
        response.end('<h1>Sign in</h1>');
      }),
    );
    const { start, end, notices } = run({ transport: urlTransport(`${url}/prefix/`), login: 'me:word' });
    await start();
    await end('replaced');
    assert.match(
      notices().join('\n'),
      /^the silences were not updated: the answer is not one of Alertmanager: <h1>[^\n]*$/,
    );
    assert.deepEqual([...logins], ['/prefix/api/v2/silences Basic bWU6d29yZA==']);
  });

  /** An API server with a Service of three pods. Only the last one works. */
  async function cluster(requests: string[]): Promise<KubernetesClient> {
    const endpoints = [false, true, true].map((ready, index) => ({
      addresses: ['127.0.0.1'],
      conditions: { ready },
      targetRef: { name: `alertmanager-${index}` },
    }));
    const api = createServer(({ url = '' }, response) => {
      requests.push(decodeURIComponent(url));
      response.end(JSON.stringify({ items: url.includes('/monitoring/') ? [{ endpoints }] : [] }));
    });
    const sockets = new WebSocketServer({ noServer: true, handleProtocols: () => 'v4.channel.k8s.io' });
    api.on('upgrade', (request, socket, head) => {
      requests.push(request.url ?? '');
      if (!request.url?.includes('alertmanager-2')) return void socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
      sockets.handleUpgrade(request, socket, head, (channel) => {
        // As the kubelet: both streams begin with two bytes for the port.
        for (const stream of [0, 1]) channel.send(Buffer.from([stream, 0, 0]));
        const pod = connect(real.port, '127.0.0.1').on('error', () => undefined);
        pod.on('data', (data: Buffer) => channel.send(Buffer.concat([Buffer.from([0]), data])));
        pod.on('close', () => channel.close());
        channel.on('message', (data) => pod.write(data.subarray(1)));
        channel.on('close', () => pod.destroy());
      });
    });
    const kubeconfig = {
      'current-context': 'test',
      clusters: [{ name: 'test', cluster: { server: await listen(api), 'insecure-skip-tls-verify': true } }],
      users: [{ name: 'test', user: { token: 't' } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    };
    return new KubernetesClient(JSON.stringify(kubeconfig), realClock, 0);
  }

  async function throughService(service: string, isInCluster: boolean) {
    const requests: string[] = [];
    const kubernetes = await cluster(requests);
    const transport = serviceTransport(() => Promise.resolve(kubernetes), { service, port: real.port, isInCluster });
    const { start, notices } = run({ transport });
    await start();
    return { requests: [...new Set(requests)], notices: notices() };
  }
  const LOOKUP =
    '/apis/discovery.k8s.io/v1/namespaces/monitoring/endpointslices?labelSelector=kubernetes.io/service-name=main';

  it('reach a Service through the API server', async () => {
    const { requests } = await throughService('monitoring/main', false);
    assert.deepEqual(await real.silenced(ALERTS), OF_W1);
    const forward = (pod: number) =>
      `/api/v1/namespaces/monitoring/pods/alertmanager-${pod}/portforward?ports=${real.port}`;
    assert.deepEqual(requests, [LOOKUP, forward(1), forward(2)]);
  });

  it('reach the pods of a Service directly from inside the cluster', async () => {
    const { requests } = await throughService('monitoring/main', true);
    assert.deepEqual(await real.silenced(ALERTS), OF_W1);
    assert.deepEqual(requests, [LOOKUP]);
  });

  it('name a Service that does not exist', async () => {
    const { notices } = await throughService('default/main', false);
    assert.match(notices.join(), /the Service default\/main has no Ready pod\. The run continues/);
  });
});
