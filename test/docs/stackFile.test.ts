import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { configWarnings } from '../../config/advice/advice';
import { failuresOf } from '../../config/failures/index';
import { stackFileSchema } from '../../config/jsonSchema';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import { readPage } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';
import { stackReference } from '../support/stack-reference';
import { configIn } from '../support/typed-stacks';

const PAGE = join(REPOSITORY, 'docs/stack-file.md');
const SCRIPT = 'docs stack-file';

describe('the README', () => {
  it('has a complete stack file that gets no warning', () => {
    const config = configIn(/```yaml\n([^]*?)```/.exec(readPage('../README.md'))?.[1] ?? '');
    assert.deepEqual([...configWarnings(config), ...failuresOf(config, REPOSITORY)], []);
  });
});

describe('docs/stack-file.md', () => {
  it('lists the keys with their defaults and descriptions', () => {
    const reference = stackReference(stackFileSchema());
    const page = readFileSync(PAGE, 'utf8');
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(PAGE, withGeneratedPart(page, SCRIPT, reference));
    else assert.equal(generatedPart(page, SCRIPT), reference, `out of date, run: npm run ${SCRIPT}`);
  });
});
