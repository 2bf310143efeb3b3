import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PORTS } from '../../config/failures/firewall';
import { generatedPart, markdownTable, withGeneratedPart } from '../support/generated-part';
import { REPOSITORY } from '../support/stack-files';

const PAGE = join(REPOSITORY, 'docs/network.md');
const SCRIPT = 'docs ports';

describe('docs/network.md', () => {
  it('lists the ports against which a firewall is checked', () => {
    const rows = PORTS.map((row) => [row.to, `${row.protocol.toUpperCase()} ${row.port}`, row.from, row.for]);
    const table = markdownTable([['to', 'port', 'from', 'for'], ...rows]);
    const page = readFileSync(PAGE, 'utf8');
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, withGeneratedPart(page, SCRIPT, table));
    else assert.equal(generatedPart(page, SCRIPT), table, `out of date, run: npm run ${SCRIPT}`);
  });
});
