import assert from 'node:assert/strict';
import { type Check, verdict } from '../../../operations/src/cluster/check';
import { confirmedChecks } from '../../../operations/src/methods/settings/clusterChecks';
import { World } from '../support/world';
import { contextOf, resultText } from './context';

describe('the checks before a change', () => {
  /** @param rounds the problems of each, or an error. */
  async function found(...rounds: (string[] | Error)[]): Promise<string> {
    const run: Check['run'] = () => {
      const round = rounds.shift()!;
      return round instanceof Error ? Promise.reject(round) : Promise.resolve(verdict(round, 'none', 'fine'));
    };
    const { checks } = await confirmedChecks(contextOf(new World()), [{ id: 'a', describe: '', how: '', run }]);
    return resultText(checks[0]!.result);
  }

  it('count a problem only if a second read has it, too', async () => {
    assert.equal(await found(['a', 'b'], ['b', 'c']), 'fail: b');
    assert.equal(await found(['a'], []), 'pass: fine');
  });

  it('repeat one that did not finish', async () => {
    assert.equal(await found(new Error('asleep'), []), 'pass: fine');
    assert.equal(await found(new Error('asleep'), ['a']), 'fail: a');
  });
});
