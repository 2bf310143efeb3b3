import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildProgram } from '../../../driver/cli/program';
import { commandIndex, exitCodeTable } from '../../support/command-reference';
import { generatedPart, withGeneratedPart } from '../../support/generated-part';
import { REPOSITORY } from '../../support/stack-files';

const PAGE = join(REPOSITORY, 'docs/commands.md');
const PARTS = [
  ['begins with an index in the groups of --help', 'docs commands # index', commandIndex],
  ['lists the exit codes of --help', 'docs commands # exit codes', exitCodeTable],
] as const;

describe('docs/commands.md', () => {
  for (const [title, script, generate] of PARTS)
    it(title, () => {
      const reference = generate(buildProgram('0.0.0'));
      const page = readFileSync(PAGE, 'utf8');
      if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, withGeneratedPart(page, script, reference));
      else assert.equal(generatedPart(page, script), reference, `out of date, run: npm run ${script}`);
    });
});
