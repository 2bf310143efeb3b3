import assert from 'node:assert/strict';
import { SimulatedHistory } from './simulatedSite';

describe('a roll of one node, while a killed run has deleted the VM of another one', () => {
  it('changes nothing, and names the command that finishes the other node', async () => {
    const story: string[] = [];
    const site = new SimulatedHistory(true, story);
    assert.equal((await site.run(['roll', '--replace', 'w4'], 6)).exitCode, 'killed');
    const before = await site.nodes();
    const { exitCode, output } = await site.run(['roll', '--replace', 'w1']);
    assert.deepEqual([exitCode, await site.nodes()], [5, before], output);
    assert.match(story.join('\n'), /finish that node: npx prox-ops roll --nodes w4$/m);
    assert.equal((await site.run(['roll', '--nodes', 'w4'])).exitCode, 0);
    assert.deepEqual([(await site.status()).isUnfinished, site.violations()], [false, []]);
  });
});
