import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pages, readPage, withoutCode } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

const GENERATED = /<!-- begin: [\s\S]*?<!-- end -->/g;

describe('the manual', () => {
  it('has at most 25 pages', () => {
    assert.ok(pages().length <= 25, `It has ${pages().length} pages.`);
  });

  it('has at most 25,000 written words, without generated parts and code blocks', () => {
    const text = pages().map((page) => withoutCode(readPage(page).replaceAll(GENERATED, '')));
    const words = text.flatMap((page) => page.split(/\s+/)).filter((word) => /\w/.test(word));
    assert.ok(words.length <= 25_000, `It has ${words.length} words.`);
  });

  it('has each page in the table of the README', () => {
    const [, table = ''] = readFileSync(join(REPOSITORY, 'README.md'), 'utf8').split('\n## Documentation\n');
    const listed = [...table.matchAll(/\]\(docs\/(.+?)\)/g)].map(([, page]) => page);
    assert.deepEqual(listed.sort(), pages().sort());
  });
});
