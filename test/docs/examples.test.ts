import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import { pages, readPage } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

describe('the examples that the manual shows', () => {
  for (const page of [...pages(), '../README.md'])
    for (const [, script = '', file = ''] of readPage(page).matchAll(/(docs examples # (.+)) -->/g))
      it(`are the files that are checked: ${file}`, () => {
        const text = readPage(page);
        const part = `\`\`\`ts\n${readPage(`examples/${file}`)}\`\`\``;
        if (process.env.PROX_OPS_WRITE_DOCS === '1')
          writeFileSync(join(REPOSITORY, 'docs', page), withGeneratedPart(text, script, part));
        else assert.equal(generatedPart(text, script), part, 'out of date, run: npm run docs examples');
      });
});
