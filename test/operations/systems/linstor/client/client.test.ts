import assert from 'node:assert/strict';
import {
  httpTransport,
  LinstorClient,
  parseEntries,
  LinstorError,
  LinstorUnreachable,
} from '../../../../../operations/src/systems/linstor/client/client';
import { localServer } from '../../../clients/localServer';

describe('LINSTOR client', () => {
  describe('return codes (signed 64-bit, recorded from a real controller)', () => {
    const recorded: [string, string, number][] = [
      ['54263810', 'success', 2],
      ['3932160', 'success', 0],
      ['4611686018447582995', 'info', 10003],
      ['-9223372036854774788', 'warning', 1020],
      ['-9223372036817812502', 'warning', 1002],
      ['-9223372036800509000', 'warning', 3000],
      ['-9223372036854774805', 'warning', 1003],
      ['-4611686018427387604', 'error', 300],
      ['-4611686018427387904', 'error', 0],
      ['-4611686018390424603', 'error', 997],
      ['-4611686018373123863', 'error', 233],
    ];
    for (const [code, severity, number] of recorded) {
      it(`${code} is ${severity}`, () => {
        const [entry] = parseEntries('/x', `[{"ret_code": ${code}, "message": "m"}]`);
        assert.equal(entry?.severity, severity);
        assert.equal(entry?.code, BigInt(code));
        assert.equal(entry?.number, number);
      });
    }

    it('does not change a message that contains "ret_code"', () => {
      const text = JSON.stringify([{ message: 'he said "ret_code": 5' }]).replace('{', '{"ret_code":1,');
      assert.equal(parseEntries('/x', text)[0]?.message, 'he said "ret_code": 5');
    });

    it('rejects any other answer', () => {
      for (const text of ['', '<html>', '{}', '[{"message":"m"}]']) {
        assert.throws(() => parseEntries('/x', text), LinstorUnreachable, text);
      }
    });
  });

  describe('over HTTP', () => {
    let client: LinstorClient;
    let answer: { status: number; body: string } | undefined;
    let seen: string[];
    const controller = localServer((request, response, body) => {
      seen.push(`${request.method} ${request.url} ${body}`.trim());
      // Without an answer, the request hangs.
      if (answer) response.writeHead(answer.status, { 'content-type': 'application/json' }).end(answer.body);
    });

    beforeEach(() => {
      seen = [];
      client = new LinstorClient(httpTransport(controller.url));
    });

    it('returns undefined only for an unknown node, and throws for any other 404', async () => {
      answer = { status: 404, body: '[{"ret_code":-4611686018427387604,"message":"Node \'x\' not found."}]' };
      assert.equal(await client.node('x'), undefined);
      answer = { status: 404, body: '[{"ret_code":-4611686018427386906,"message":"not found"}]' };
      await assert.rejects(client.node('x'), LinstorError);
    });

    it('returns all entries of a write, including errors, for any HTTP status', async () => {
      answer = {
        status: 500,
        body: '[{"ret_code":-4611686018390424603,"message":"Resource \'db-1\' is still in use."}]',
      };
      const [entry] = await client.evacuate('w1');
      assert.deepEqual([entry?.severity, entry?.number], ['error', 997]);
      assert.deepEqual(seen, ['PUT /v1/nodes/w1/evacuate {}']);
    });

    it('throws if a read fails or does not return a list', async () => {
      answer = { status: 500, body: '[{"ret_code":-4611686018427387904,"message":"database gone"}]' };
      await assert.rejects(client.resources(), /500 database gone/);
      answer = { status: 200, body: '{}' };
      await assert.rejects(client.resources(), LinstorUnreachable);
      answer = { status: 200, body: '<html>proxy</html>' };
      await assert.rejects(client.nodes(), LinstorUnreachable);
    });

    it('reports the cause if the controller does not answer', async () => {
      await new Promise((resolve) => controller.server.close(resolve));
      await assert.rejects(client.nodes(), { name: 'LinstorUnreachable', message: /GET \/v1\/nodes: .*ECONNREFUSED/ });
    });

    it('waits 300 s for an evacuation, which answers when every satellite has applied it', async () => {
      const limits: number[] = [];
      const patient = new LinstorClient((_method, _path, _body, timeout) => {
        limits.push(timeout);
        return Promise.resolve({ status: 200, text: '[]' });
      });
      await patient.evacuate('w1');
      assert.deepEqual(limits, [300_000]);
    });

    it('throws after the time limit if the controller accepts the connection, but never answers', async () => {
      answer = undefined;
      const transport = httpTransport(controller.url);
      const hasty = new LinstorClient((method, path, body) => transport(method, path, body, 20));
      await assert.rejects(hasty.nodes(), LinstorUnreachable);
    });
  });
});
