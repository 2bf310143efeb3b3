import assert from 'node:assert/strict';
// States store this path and this name.
import { markProvider } from '@prox-ops/operations/lifecycle/markProvider';

describe('a mark in the state', () => {
  it('can be set later, and then stays set', async () => {
    const [unset, set] = [{ isSet: false }, { isSet: true }];
    assert.deepEqual(await markProvider().diff('mark', unset, set), { changes: true });
    assert.deepEqual(await markProvider().diff('mark', set, unset), { changes: false });
  });
});
