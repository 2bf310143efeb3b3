import assert from 'node:assert/strict';
import type { RunEvent, RunNode } from '../../../../driver/run/events';
import { RunLog } from '../../../../driver/run/runLog';
import { SecretFilter } from '../../../../driver/run/secretFilter';
import { Notifier } from '../../../../driver/show/notify/notifier';
import { targetsFrom, type NotificationTarget } from '../../../../driver/show/notify/targets';
import { started } from '../../../support/events';
import { emptyProject } from '../../features/backup/sample';

const MINUTE = 60_000;
const kubernetes = { from: 'v1.34.1', to: 'v1.35.0' };
const NODES: RunNode[] = ['w1', 'w2'].map((name) => {
  return { name, role: 'worker', from: 'v1.12.4', to: 'v1.13.0', kubernetes, expectedMs: 6 * MINUTE };
});
const VERSIONS = 'Talos v1.12.4 -> v1.13.0, Kubernetes v1.34.1 -> v1.35.0';
const replaced = (node: string): RunEvent => ({ type: 'node.finished', node, outcome: 'replaced', ms: 5 * MINUTE });
const FAILED = { type: 'run.finished', outcome: 'failed', ms: 1, exitCode: 1 } as const;

describe('the text of notifications', () => {
  const project = emptyProject();

  async function posts(kind: NotificationTarget['kind'], events: RunEvent[], url = 'http://127.0.0.1/hook') {
    const sent: { url: unknown; headers: Record<string, string>; body: Record<string, unknown> }[] = [];
    const fetch = (address: unknown, { headers, body }: RequestInit = {}) => {
      sent.push({ url: address, headers: headers as Record<string, string>, body: JSON.parse(body as string) });
      return Promise.resolve(new Response());
    };
    const log = new RunLog(project.directory, 'run');
    const notifier = new Notifier(log, 'lab', [{ kind, url }], { fetch });
    for (const event of events) log.emit(event);
    await notifier.close(5000);
    return sent;
  }
  const texts = async (...events: RunEvent[]) =>
    (await posts('webhook', events)).map(({ body }) => [body.mood, body.title, body.text].join('\n'));

  it('has an estimate at the start, versions for each node, and the new release at the end', async () => {
    const done: RunEvent = { type: 'run.finished', outcome: 'done', ms: 11 * MINUTE, exitCode: 0 };
    const [start, first, , end] = await texts(started(NODES), replaced('w1'), replaced('w2'), done);
    assert.ok(start?.includes(`started\n${VERSIONS}: w1, w2\nExpected time: about 12m00s\nby `), start);
    assert.equal(first, `good\nlab: w1 replaced in 5m00s (1/2)\n${VERSIONS}`);
    assert.equal(
      end,
      `good\nlab: 2 nodes now run Talos v1.13.0 and Kubernetes v1.35.0, done in 11m00s\nw1, w2: replaced, ${VERSIONS}`,
    );
  });

  it('has the reason for a rollback in the last message, and counts its node once', async () => {
    const sent = await texts(
      started(NODES),
      { type: 'node.finished', node: 'w1', outcome: 'unfinished', ms: 1, message: 'not Ready. Next: prox-ops roll' },
      { type: 'rollback.started', node: 'w1', from: 'v1.13.0', to: 'v1.12.4', why: 'not Ready' },
      { type: 'node.finished', node: 'w1', outcome: 'rolled back', ms: MINUTE },
      { type: 'run.finished', outcome: 'stopped', ms: 20 * MINUTE, exitCode: 3 },
    );
    assert.deepEqual(sent.slice(-2), [
      'warning\nlab: w1 rolled back in 1m00s (1/2)\n',
      'warning\nlab: stopped after 20m00s, exit code 3\nw1: rolled back, Talos v1.13.0 -> v1.12.4\nw2: not started\nnot Ready',
    ]);
  });

  it('shows how far a paused run has come, and warns of one that could not begin', async () => {
    const paused: RunEvent = { type: 'run.finished', outcome: 'paused', ms: 6 * MINUTE, exitCode: 0, message: 'later' };
    assert.equal(
      (await texts(started(NODES), replaced('w1'), paused)).at(-1),
      `news\nlab: paused after 1 of 2 nodes, in 6m00s\nlater\nw1: replaced, ${VERSIONS}\nw2: not started`,
    );
    assert.deepEqual(await texts(paused), ['warning\nlab: the rollout waits for more time\nlater']);
  });

  it('is plain text in Slack, within its limit', async () => {
    const message = `<!channel> *pod* :x: ${'x'.repeat(4000)}`;
    const rollback: RunEvent = { type: 'rollback.started', node: 'w1', from: 'v2', to: 'v1', why: message };
    const [{ body } = assert.fail()] = await posts('slack', [rollback]);
    assert.equal(body.text, '⚠️ lab: rolling back w1, v2 -&gt; v1');
    assert.deepEqual(
      (body.blocks as { text: object }[]).map(({ text }) => text),
      ['⚠️ lab: rolling back w1, v2 -> v1', `${message.slice(0, 2999)}…`].map((text) => {
        return { type: 'plain_text', text, emoji: false };
      }),
    );
  });

  it('goes to the root of ntfy with topic and login, and never becomes an attachment', async () => {
    const url = 'http://:tk_a%2Fb@127.0.0.1/ntfy/my-topic/';
    const [post = assert.fail()] = await posts('ntfy', [{ ...FAILED, message: '✗'.repeat(2000) }], url);
    const { message, ...rest } = post.body;
    assert.deepEqual([post.url, post.headers.authorization], ['http://127.0.0.1/ntfy/', `Basic ${btoa(':tk_a/b')}`]);
    const title = 'lab: failed, exit code 1';
    assert.deepEqual(rest, { topic: 'my-topic', title, priority: 4, tags: ['rotating_light'] });
    assert.match(String(message), /^✗+…$/);
    assert.ok(Buffer.byteLength(String(message)) < 4096);
    assert.equal((await posts('ntfy', [{ ...FAILED, message: '' }]))[0]?.body.message, title);
  });

  it('is not sent to an address of ntfy without a topic', () => {
    const { targets, problems } = targetsFrom({}, { PROX_OPS_NTFY_TOPIC: 'https://ntfy.test/' }, new SecretFilter());
    assert.deepEqual(targets, []);
    assert.match(problems.join(), /^PROX_OPS_NTFY_TOPIC: .* a topic/);
  });
});
