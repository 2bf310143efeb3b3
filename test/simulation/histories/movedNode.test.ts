import assert from 'node:assert/strict';
import { edited } from './edits';
import { SimulatedHistory } from './simulatedSite';

describe('a run that is killed when the new VM of a node exists', () => {
  for (const [key, first, second] of [
    ['address', '127.251.0.77', '127.251.0.78'],
    ['host', 'odin', 'thor'],
  ] as const)
    for (const last of [first, second])
      it(`finishes that node first, if its ${key} was set to ${first} and is now ${last}`, async () => {
        const story: string[] = [];
        const site = new SimulatedHistory(true, story);
        const set = (path: string, value: unknown) => void (site.text = edited(site.text, [{ key: path, value }]));
        set(`nodes.w2.${key}`, first);
        assert.equal((await site.run(['roll'], 7)).exitCode, 'killed');
        const { node, [key]: has } = site.site.world.machines.vms.get(112)!;
        assert.deepEqual([node, has], [undefined, first]);

        set(`nodes.w2.${key}`, last);
        // So the next plan does not begin with the interrupted node.
        set('nodes.w1.address', '127.251.0.79');
        assert.match((await site.run(['abort'])).output, /To finish its replacement, run npx prox-ops roll/);
        const { exitCode, begun } = await site.run(['roll']);
        assert.deepEqual([exitCode, begun], [0, ['w2', 'w1']], story.slice(-20).join('\n'));
        assert.deepEqual([site.violations(), (await site.status()).differences], [[], []]);
      });
});
