import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../product';
import { historyOf, shrunk, type Step } from './draw';
import { EDITS } from './edits';
import { LENGTH, liveThrough } from './simulate';

/** `npm run simulate -- --histories` and the nightly workflow run new ones. */
const FIXED = 6;

describe('simulated histories', () => {
  for (let seed = 1; seed <= FIXED; seed++)
    it(`reach no dead end with the seed ${seed}`, async () => {
      const failure = await liveThrough(historyOf(seed, LENGTH), seed % 2 === 0);
      assert.equal(failure, undefined, `${failure}\nReplay it: npm run simulate -- --histories --seed ${seed}`);
    });

  it('draw their edits from the rows of the manual', () => {
    const rows = readFileSync(join(ROOT, 'docs/config-changes.md'), 'utf8').replaceAll(/ +/g, ' ');
    for (const { row } of Object.values(EDITS)) assert.ok(rows.includes(`| \`${row[0]}\` | ${row[1]} |`), row.join());
  });

  it('are shrunk to the steps and edits that a failure needs', async () => {
    const has = (steps: Step[], kind: string) =>
      steps.some((step) => step.does === 'edit' && step.kinds.some((one) => one === kind));
    const history: Step[] = [
      { does: 'edit', kinds: ['label', 'memory', 'tag'], seed: 1 },
      { does: 'partial run', seed: 2 },
      { does: 'edit', kinds: ['host'], seed: 3 },
    ];
    assert.deepEqual(await shrunk(history, async (steps) => has(steps, 'memory') && has(steps, 'host')), [
      { does: 'edit', kinds: ['memory'], seed: 1 },
      history[2],
    ]);
  });
});
