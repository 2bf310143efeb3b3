import assert from 'node:assert/strict';
import { retry } from '../../../operations/src/runtime/time/retry';

describe('retry', () => {
  let [calls, waited] = [0, 0];
  beforeEach(() => ([calls, waited] = [0, 0]));
  const pause = { ms: 10, clock: { delay: (ms: number) => Promise.resolve(void (waited += ms)) } };
  const fail = () => Promise.reject(new Error(`attempt ${++calls}`));

  it('throws the error of the last attempt, and pauses only between attempts', async () => {
    await assert.rejects(retry(fail, { attempts: 3, ifError: () => true, pause }), /attempt 3/);
    assert.equal(waited, 20);
  });

  it('throws an error at once if the rule does not name it', async () => {
    await assert.rejects(retry(fail, { attempts: 3, ifResult: () => true, pause }), /attempt 1/);
  });

  it('returns the first accepted result, or else the last one', async () => {
    const count = () => Promise.resolve(++calls);
    assert.equal(await retry(count, { attempts: 5, ifResult: (call) => call < 2 }), 2);
    assert.equal(await retry(count, { attempts: 2, ifResult: () => true }), 4);
  });
});
