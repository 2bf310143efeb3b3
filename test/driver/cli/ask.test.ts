import assert from 'node:assert/strict';
import { createInterface } from 'node:readline/promises';
import { PassThrough } from 'node:stream';
import { answerOf } from '../../../driver/cli/ask';

describe('driver/cli/ask: a question at a terminal', () => {
  function typed(keys: string): Promise<string> {
    const input = new PassThrough();
    const answer = answerOf(createInterface({ input, output: new PassThrough(), terminal: true }), 'Replace 3 nodes?');
    input.write(keys);
    return answer;
  }

  it('has the answer without the spaces around it', async () => {
    assert.equal(await typed(' yes \r'), 'yes');
  });

  for (const [name, key] of Object.entries({ 'Ctrl-C': '\x03', 'Ctrl-D': '\x04' }))
    it(`stops the command without a stack trace after ${name}`, async () => {
      await assert.rejects(typed(key), { name: 'CommandError', exitCode: 130 });
    });
});
