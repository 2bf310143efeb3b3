import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkStackText } from '../../driver/stack/stackDocument';
import { problemText } from '../../driver/stack/stackFile';
import { REPOSITORY } from '../support/stack-files';
import { INVALID, invalidStack } from './invalidStacks';
import { REFUSALS } from './refusals';

const VALID = join(REPOSITORY, 'test/fixtures/valid');

describe('config: stack files', () => {
  for (const name of readdirSync(VALID))
    it(`accepts ${name}`, () => {
      assert.deepEqual(checkStackText(readFileSync(join(VALID, name), 'utf8')).problems, []);
    });

  it('accepts a Proxmox host that is also the gateway', () => {
    const text = readFileSync(join(VALID, 'small.yaml'), 'utf8').replace(/https:.*:8006/, 'https://10.0.0.254:8006');
    assert.deepEqual(checkStackText(text).problems, []);
  });

  for (const name of INVALID)
    it(`refuses ${name} only for that reason`, () => {
      assert.equal(problemText(checkStackText(invalidStack(name)).problems), `1 problem:\n  ${REFUSALS[name]}`);
    });

  it('has an invalid file for each message', () => {
    assert.deepEqual([...INVALID].sort(), Object.keys(REFUSALS).sort());
  });
});
