import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { configChanges } from '../support/config-changes';
import { generatedPart } from '../support/generated-part';
import { REPOSITORY } from '../support/stack-files';

describe('docs/config-changes.md', () => {
  it('has a row for each change that `npm run docs:config-changes` tries', () => {
    const page = readFileSync(join(REPOSITORY, 'docs/config-changes.md'), 'utf8');
    const rows = generatedPart(page, 'docs:config-changes').matchAll(/^\| `(.+?)` +\| (.+?) +\|/gm);
    assert.deepEqual(
      [...rows].map(([, key, what]) => `${key}: ${what}`),
      configChanges((address) => address).flatMap(([, changes]) => changes.map(({ key, what }) => `${key}: ${what}`)),
    );
  });
});
