import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { anchorsOf, withoutCode } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

const PAGES = [
  ...readdirSync(REPOSITORY),
  ...readdirSync(join(REPOSITORY, '.github')).map((file) => join('.github', file)),
  ...readdirSync(join(REPOSITORY, 'docs'), { recursive: true, encoding: 'utf8' }).map((file) => join('docs', file)),
].filter((file) => file.endsWith('.md'));
/** Source files that a page names, like `driver/rollout/commands/roll.ts`. Names in capitals are placeholders. */
const SOURCE_FILE = /`((?:[a-z][\w.-]*\/)+[a-z][\w.-]*\.ts)`/g;

describe('the documentation', () => {
  for (const page of PAGES) {
    it(`has no broken link in ${page}`, () => {
      const text = withoutCode(read(page));
      const links = [...text.matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g)];
      const broken = links.filter(([, file = '', heading]) => {
        const target = file === '' ? page : join(dirname(page), file);
        return (
          !existsSync(join(REPOSITORY, target)) || (heading !== undefined && !anchorsOf(read(target)).includes(heading))
        );
      });
      assert.deepEqual(
        broken.map(([link]) => link),
        [],
      );
    });

    it(`names only source files that exist in ${page}`, () => {
      const files = [...read(page).matchAll(SOURCE_FILE)].map(([, file = '']) => file);
      assert.deepEqual(
        files.filter((file) => !existsSync(join(REPOSITORY, file))),
        [],
      );
    });
  }
});

function read(page: string): string {
  return readFileSync(join(REPOSITORY, page), 'utf8');
}
