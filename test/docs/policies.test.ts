import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CHANGE_POLICIES } from '../../driver/policyCheck/changePolicies';
import { POLICIES } from '../../policies/pack';
import { generatedPart, markdownTable, withGeneratedPart } from '../support/generated-part';
import { REPOSITORY } from '../support/stack-files';

const PAGE = join(REPOSITORY, 'docs/checks.md');
const SCRIPT = 'docs policies';

describe('docs/checks.md', () => {
  it('lists every policy with its reason', () => {
    const all: { name: string; description: string; enforcementLevel?: string }[] = [...POLICIES, ...CHANGE_POLICIES];
    const rows = all
      .toSorted((left, right) => left.name.localeCompare(right.name, 'en'))
      .map(({ name, description, enforcementLevel: level = 'mandatory' }) => [
        level === 'mandatory' ? `\`${name}\`` : `\`${name}\` (${level})`,
        description,
      ]);
    const table = markdownTable([['policy', 'why'], ...rows]);
    const page = readFileSync(PAGE, 'utf8');
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, withGeneratedPart(page, SCRIPT, table));
    else assert.equal(generatedPart(page, SCRIPT), table, `out of date, run: npm run ${SCRIPT}`);
  });
});
