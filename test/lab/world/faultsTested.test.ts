import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FAULTS } from '../../../lab/world/faults';

const TESTS = join(__dirname, '../..');

/** The source code of all tests that run the lab, or a part of it. */
function labTests(): string {
  return readdirSync(TESTS, { recursive: true, encoding: 'utf8' })
    .filter((file) => /^(lab|engine|dataLoss|e2e)\/.*\.ts$/.test(file))
    .map((file) => readFileSync(join(TESTS, file), 'utf8'))
    .join('\n');
}

describe('lab faults', () => {
  it('are each used in a test', () => {
    const text = labTests();
    const untested = Object.keys(FAULTS).filter((name) => !text.includes(`'${name}'`));
    assert.deepEqual(untested, []);
  });
});
