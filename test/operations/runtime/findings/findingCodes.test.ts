import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BLOCKER_CODES, LOSS_CODES, WARNING_CODES } from '../../../../operations/src/runtime/findings/findingCodes';
import { codeList, generatedPart, withGeneratedPart } from '../../../support/generated-part';

describe('the table of finding codes', () => {
  const rows = [LOSS_CODES, BLOCKER_CODES, WARNING_CODES].flatMap((codes) => Object.entries(codes));

  it('has each code once, in kebab-case, with a sentence that no other code has', () => {
    assert.equal(new Set(rows.flat()).size, rows.length * 2);
    for (const [code, meaning] of rows) {
      assert.match(code, /^[a-z]+(-[a-z]+)*$/);
      assert.match(meaning, /\.$/);
    }
  });

  it('is in the manual', () => {
    const [file, script] = [join(__dirname, '../../../../docs/finding-codes.md'), 'docs finding-codes'];
    const sections = { Losses: LOSS_CODES, 'Blockers or warnings': BLOCKER_CODES, 'Only warnings': WARNING_CODES };
    const parts = Object.entries(sections).flatMap(([title, codes]) => [`## ${title}`, codeList(Object.keys(codes))]);
    const [page, lists] = [readFileSync(file, 'utf8'), parts.join('\n\n')];
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(file, withGeneratedPart(page, script, lists));
    else assert.equal(generatedPart(page, script), lists, `out of date, run: npm run ${script}`);
  });
});
