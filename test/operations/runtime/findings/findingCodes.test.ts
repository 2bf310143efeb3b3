import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BLOCKER_CODES, LOSS_CODES, WARNING_CODES } from '../../../../operations/src/runtime/findings/findingCodes';
import { generatedPart, markdownTable, withGeneratedPart } from '../../../support/generated-part';

function tableOf(codes: Record<string, string>): string {
  const rows = Object.entries(codes).sort(([one], [other]) => (one < other ? -1 : 1));
  return markdownTable([['code', 'meaning'], ...rows.map(([code, meaning]) => [`\`${code}\``, meaning])]);
}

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
    const parts = Object.entries(sections).flatMap(([title, codes]) => [`## ${title}`, tableOf(codes)]);
    const [page, tables] = [readFileSync(file, 'utf8'), parts.join('\n\n')];
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(file, withGeneratedPart(page, script, tables));
    else assert.equal(generatedPart(page, script), tables, `out of date, run: npm run ${script}`);
  });
});
