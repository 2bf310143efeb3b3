import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Notifier } from '../../../../driver/show/notify/notifier';
import { retryAfter } from '../../../../driver/show/notify/send';
import { targetsFrom } from '../../../../driver/show/notify/targets';
import { RunLog } from '../../../../driver/run/runLog';
import { SecretFilter } from '../../../../driver/run/secretFilter';
import { nodesOf, started } from '../../../support/events';
import { temporaryFolder } from '../../../tools/fakes';

type Answer = (response: ServerResponse, request: IncomingMessage) => void;

describe('driver/show/notify', () => {
  const folder = temporaryFolder();
  let server: Server;
  let received: { url: string | undefined; body: string }[];
  let answers: Answer[];

  function status(code: number, headers: Record<string, string> = {}): Answer {
    return (response) => response.writeHead(code, headers).end();
  }

  beforeEach(async () => {
    received = [];
    answers = [];
    server = createServer((request, response) => {
      void text(request).then((body) => {
        received.push({ url: request.url, body });
        (answers.shift() ?? status(204))(response, request);
      });
    }).listen(0, '127.0.0.1');
    await once(server, 'listening');
  });

  afterEach(() => {
    server.closeAllConnections();
    server.close();
  });

  /** Runs a rollout of one node that fails, and sends its notifications to the test server. */
  async function run(kind: 'discord' | 'webhook', timeout = 300_000): Promise<{ log: RunLog; pauses: number[] }> {
    const filter = new SecretFilter();
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/api/webhooks/1234567890/s3cr3t-T0k3n-abcdef`;
    filter.addUrl(url);
    const log = new RunLog(folder.path, 'run', filter);
    const pauses: number[] = [];
    const pause = async (ms: number): Promise<void> => void pauses.push(ms);
    const notifier = new Notifier(log, 'lab', [{ kind, url }], { timeout, pause });
    log.emit(started(nodesOf(1)));
    log.emit({ type: 'rollback.started', node: 'k8s-ctrl-1', from: 'v1.12.4', to: 'v1.11.3', why: '```@everyone' });
    log.emit({ type: 'node.finished', node: 'k8s-ctrl-1', outcome: 'rolled back', ms: 1000 });
    log.emit({ type: 'run.finished', outcome: 'stopped', ms: 2000, exitCode: 3 });
    await notifier.close(300_000);
    return { log, pauses };
  }

  const notices = (log: RunLog) => log.events.flatMap((event) => (event.type === 'notice' ? [event.message] : []));

  it('notifies Discord of the start, the rollback, the node and the end, without mentions', async () => {
    const { log } = await run('discord');
    const bodies = received.map(
      ({ body }) => JSON.parse(body) as { allowed_mentions: object; embeds: { title: string }[] },
    );
    assert.deepEqual(
      bodies.map(({ embeds }) => embeds[0]?.title),
      [
        'lab: roll of 1 node started',
        'lab: rolling back k8s-ctrl-1, v1.12.4 -> v1.11.3',
        'lab: k8s-ctrl-1 rolled back in 1.0s (1/1)',
        'lab: stopped after 2.0s, exit code 3',
      ],
    );
    for (const body of bodies) assert.deepEqual(body.allowed_mentions, { parse: [] });
    assert.deepEqual(notices(log), []);
  });

  it('includes the event in a message to a webhook', async () => {
    await run('webhook');
    const { event } = JSON.parse(received[0]?.body ?? '') as { event: { type: string; v: number } };
    assert.deepEqual([event.type, event.v], ['run.started', 1]);
  });

  it('retries after 429 when the server allows it', async () => {
    answers = [status(429, { 'retry-after': '1.5' })];
    const { log, pauses } = await run('webhook');
    assert.deepEqual(pauses, [1500]);
    assert.equal(received.length, 5);
    assert.deepEqual(notices(log), []);
  });

  it('gives up after the second failure, and the run continues', async () => {
    answers = [status(500), status(503)];
    const { log } = await run('webhook');
    assert.match(notices(log).join('\n'), /^.*HTTP 500.* 503.*$/);
    assert.equal(received.length, 5);
  });

  it('does not retry a refused message, wait too long or follow a redirect', async () => {
    answers = [status(404), status(429, { 'retry-after': '3600' }), status(302, { location: '/elsewhere' })];
    const { log, pauses } = await run('webhook');
    assert.match(notices(log).join('\n'), /^.*HTTP 404.*\n.*HTTP 429.* 3600 s.*\n.*HTTP 302.*$/);
    assert.deepEqual(pauses, []);
  });

  it('does not wait for a server that never answers, and does not log its URL', async () => {
    answers = Array.from({ length: 4 }, (): Answer => () => undefined);
    const { log } = await run('webhook', 50);
    assert.deepEqual([...new Set(notices(log))], ['no answer within 0.05 s']);
    assert.ok(!readFileSync(log.file, 'utf8').includes('s3cr3t'));
  });

  it('reads Retry-After in seconds, with a fraction, or as a date', () => {
    assert.equal(retryAfter('2'), 2000);
    assert.equal(retryAfter('0.25'), 250);
    assert.equal(retryAfter('Sat, 21 Nov 2026 12:00:05 GMT', Date.parse('2026-11-21T12:00:00Z')), 5000);
    assert.equal(retryAfter(null), 1000);
    assert.equal(retryAfter('soon'), 1000);
  });

  it('reads URLs from secrets or the environment, and refuses plain text and HTTP', () => {
    const url = 'https://example.test/hook/abcdefghijklmnop';
    const from = (config: object, env = {}) => targetsFrom(config as never, env, new SecretFilter());
    assert.deepEqual(from({ 'prox-ops:webhook': { value: url, secret: true } }).targets, [{ kind: 'webhook', url }]);
    assert.deepEqual(from({}, { PROX_OPS_DISCORD_WEBHOOK: url }).targets, [{ kind: 'discord', url }]);
    assert.match(from({ 'prox-ops:webhook': { value: url } }).problems[0] ?? '', /plain text.*secrets set webhook$/);
    const insecure = from({}, { PROX_OPS_WEBHOOK: url.replace('https', 'http') });
    assert.deepEqual(insecure.problems, ['PROX_OPS_WEBHOOK: expected an https:// address, found http://']);
  });
});
