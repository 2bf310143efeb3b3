import assert from 'node:assert/strict';
import { readPage } from '../support/manual';
import { blocksOf, RUNBOOKS, runbooks } from '../support/runbooks';

// A block that the lab cannot run is marked `shell` or `text`. test/e2e/tutorial.test.ts runs the steps of the tutorial.
describe('the pages with runbooks', () => {
  const pages = new Set(runbooks().map((runbook) => RUNBOOKS[runbook][0]));
  pages.delete('tutorial.md');

  for (const page of pages)
    it(`have no sh block that the tests leave out: ${page}`, () => {
      const run = runbooks().filter((runbook) => RUNBOOKS[runbook][0] === page);
      assert.equal(
        run.flatMap((runbook) => blocksOf(runbook, {})).length,
        readPage(page).match(/^ *```sh\b/gm)?.length,
      );
    });
});
