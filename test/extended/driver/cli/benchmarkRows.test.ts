import assert from 'node:assert/strict';
import { omit } from 'es-toolkit/object/omit';
import { PARTS, untimedSubjects } from '../../../bench/scale/parts';

describe('the benchmark scale', () => {
  it('has a row or a reason for each command and each method of ClusterStack', () =>
    assert.deepEqual(untimedSubjects(), []));

  it('names those that have neither', () => {
    const untimed = untimedSubjects(omit(PARTS, ['nodes']));
    for (const subject of ['stack.roll', 'secrets rotate', 'start']) assert.ok(untimed.includes(subject), subject);
  });
});
