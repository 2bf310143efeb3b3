import assert from 'node:assert/strict';
import { fail, pass } from '../../../operations/src/cluster/check';
import { awaitHealthy, type CheckContext } from '../../../operations/src/index';
import { World } from '../support/world';

describe('a check that passes every other time', () => {
  for (const offset of [0, 1])
    it(`is not healthy at the timeout if it passes in ${offset ? 'even' : 'odd'} rounds`, async () => {
      const world = new World();
      let round = offset;
      const run = () => Promise.resolve(round++ % 2 === 0 ? pass('up') : fail('up', 'down', 'It is down.'));
      const checks = [{ id: 'api', describe: '', how: '', run }];
      const context = { ...world.inputs('w1'), clock: world.clock } as unknown as CheckContext;
      const { signal } = new AbortController();
      const { ok, summary } = await world.clock.run(awaitHealthy(context, { signal, report: () => undefined, checks }));
      assert.equal(ok, false);
      assert.match(summary, /api: down/);
    });
});
