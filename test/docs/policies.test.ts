import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CHANGE_POLICIES } from '../../driver/policyCheck/changePolicies';
import { POLICIES } from '../../policies/pack';
import { codeList, generatedPart, withGeneratedPart } from '../support/generated-part';
import { REPOSITORY } from '../support/stack-files';

const PAGE = join(REPOSITORY, 'docs/checks.md');
const SCRIPT = 'docs policies';

describe('docs/checks.md', () => {
  it('lists every policy with its level', () => {
    const all: { name: string; enforcementLevel?: string }[] = [...POLICIES, ...CHANGE_POLICIES];
    const list = [...Map.groupBy(all, (policy) => policy.enforcementLevel ?? 'mandatory')]
      .map(([level, policies]) => `- **${level}:** ${codeList(policies.map(({ name }) => name))}`)
      .sort()
      .join('\n');
    const page = readFileSync(PAGE, 'utf8');
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, withGeneratedPart(page, SCRIPT, list));
    else assert.equal(generatedPart(page, SCRIPT), list, `out of date, run: npm run ${SCRIPT}`);
  });
});
