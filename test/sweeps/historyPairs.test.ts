import assert from 'node:assert/strict';
import { pairHistories } from '../simulation/histories/draw';
import { LARGE, LARGE_AND_OLD, liveThrough } from '../simulation/histories/simulate';

describe('two edits at once, in the simulation', () => {
  for (const [index, history] of pairHistories().entries()) {
    const [edit] = history;
    it(`reach the cluster: ${edit?.does === 'edit' ? edit.kinds.join(' and ') : ''}`, async () => {
      assert.equal(await liveThrough(history, index % 2 === 0 ? LARGE : LARGE_AND_OLD), undefined);
    });
  }
});
