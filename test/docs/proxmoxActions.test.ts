import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ACTIONS } from '../../driver/plan/drift/actions';
import { generatedPart, markdownTable, withGeneratedPart } from '../support/generated-part';
import { readPage } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

describe('docs/hosts.md', () => {
  it('lists each action in Proxmox with its outcome', () => {
    const OUTCOMES = {
      'no matter': 'is harmless',
      'keep or undo': 'waits for you to keep or undo it',
      blocks: 'blocks a replacement',
    };
    const rows = [...Map.groupBy(Object.values(ACTIONS), ({ of }) => of)].map(([of, actions]) => [
      of,
      ...Object.keys(OUTCOMES).map((outcome) =>
        actions.flatMap((action) => (action.outcome === outcome ? action.does : [])).join('; '),
      ),
    ]);
    const table = markdownTable([['an action on a', ...Object.values(OUTCOMES)], ...rows]);
    const [page, script] = ['hosts.md', 'docs proxmox-actions'];
    if (process.env['PROX_OPS_WRITE_DOCS'] === '1')
      writeFileSync(join(REPOSITORY, 'docs', page), withGeneratedPart(readPage(page), script, table));
    assert.equal(generatedPart(readPage(page), script), table);
  });
});
