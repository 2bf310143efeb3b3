import assert from 'node:assert/strict';
import { counted, ended, named } from '../../../operations/src/runtime/words';

describe('words of messages', () => {
  it('uses the singular only for one', () => {
    assert.deepEqual([counted(0, 'pod'), counted(1, 'pod'), counted(2, 'pod')], ['0 pods', '1 pod', '2 pods']);
    assert.equal(counted(2, 'pod is', 'pods are'), '2 pods are');
  });

  it('joins names with commas and a last "and", and cuts a long list', () => {
    assert.deepEqual([named([]), named(['a']), named(['a', 'b', 'c'])], ['', 'a', 'a, b and c']);
    assert.equal(named(['a', 'b', 'c', 'd'], 2), 'a, b and 2 more');
  });

  it('ends a text with exactly one full stop', () => {
    assert.deepEqual([ended('VM is locked'), ended('VM is locked.\n')], ['VM is locked.', 'VM is locked.']);
  });
});
