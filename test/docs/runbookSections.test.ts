import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as sections from '../../operations/src/runtime/runbooks';
import { REPOSITORY } from '../support/stack-files';

describe('messages that refer to a runbook', () => {
  for (const [name, text] of Object.entries(sections))
    it(`name a section that exists: ${name}`, () => {
      const [, file = '', title = ''] = /^(\S+), '(.+)'$/.exec(text) ?? [];
      assert.ok(readFileSync(join(REPOSITORY, file), 'utf8').includes(`\n## ${title}\n`), text);
    });
});
