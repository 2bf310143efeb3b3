import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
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

  it("are programs that Pulumi's own TypeScript 3.8 can read, as in a project from init", () => {
    const old = createRequire(__filename)('@pulumi/pulumi/vendor/typescript@3.8.3/typescript.js');
    const programs = readdirSync(join(REPOSITORY, 'docs/examples'))
      .map((file) => [file, readPage(`examples/${file}`)] as const)
      .filter(([, text]) => text.includes('new Cluster('));
    assert.ok(programs.length > 0);
    for (const [file, text] of programs)
      assert.equal(old.transpileModule(text, { reportDiagnostics: true }).diagnostics.length, 0, file);
  });
});
