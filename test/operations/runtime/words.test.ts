import assert from 'node:assert/strict';
import { PreconditionFailed } from '../../../operations/src/runtime/errors';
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

describe('PreconditionFailed', () => {
  it('has its sentence as the message', () => {
    const { message, found, next } = new PreconditionFailed({ message: 'w1 is off.', remedy: 'start it' });
    assert.deepEqual([message, found, next], ['w1 is off.', 'w1 is off.', 'start it']);
  });

  it('keeps the expected and found that JSON shows', () => {
    const { message, expected, found } = new PreconditionFailed({
      message: 'w1 is off.',
      expected: 'on',
      found: 'off',
    });
    assert.deepEqual([message, expected, found], ['w1 is off.', 'on', 'off']);
  });
});
