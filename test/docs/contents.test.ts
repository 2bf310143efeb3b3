import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pages } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

describe('the manual', () => {
  it('has each page in the table of the README', () => {
    const [, table = ''] = readFileSync(join(REPOSITORY, 'README.md'), 'utf8').split('\n## Documentation\n');
    const listed = [...table.matchAll(/\]\(docs\/(.+?)\)/g)].map(([, page]) => page);
    assert.deepEqual(listed.sort(), pages().sort());
  });
});
