import assert from 'node:assert/strict';
import { remembered } from '../../../driver/run/remembered';

describe('a remembered value', () => {
  it('is computed once for each key, and again after a failure', async () => {
    const known = new Map<string, Promise<number>>();
    let calls = 0;
    const count = () => Promise.resolve(++calls);
    await assert.rejects(remembered(known, 'a', () => Promise.reject(new Error('killed'))));
    assert.deepEqual(await Promise.all(['a', 'a', 'b'].map((key) => remembered(known, key, count))), [1, 1, 2]);
  });
});
