import assert from 'node:assert/strict';
import operations from '../../operations/package.json';
import root from '../../package.json';

describe('package.json', () => {
  it('repeats the dependencies of operations/, which npm does not read from the tarball', () => {
    assert.deepEqual(root.dependencies, { ...root.dependencies, ...operations.dependencies });
  });
});
