import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { record } from '../simulation/engine/record';
import { SCENARIOS, type Recorded } from '../simulation/engine/scenarios';

const FILE = join(__dirname, '../simulation/engine/recordings.json');

/** With PROX_OPS_WRITE_DOCS=1 it writes them again, for a new version of Pulumi. */
describe('the recordings of the real engine, which the simulation follows', () => {
  const recordings = JSON.parse(readFileSync(FILE, 'utf8')) as Record<string, Recorded[]>;

  for (const [name, updates] of Object.entries(SCENARIOS))
    it(name, async () => {
      const found = await record(updates);
      if (process.env['PROX_OPS_WRITE_DOCS'] === undefined) return assert.deepEqual(found, recordings[name]);
      writeFileSync(FILE, `${JSON.stringify(Object.assign(recordings, { [name]: found }), null, 2)}\n`);
    });
});
