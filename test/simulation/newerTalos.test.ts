import assert from 'node:assert/strict';
import { Scenario } from './scenario';

describe('a replacement by a newer Talos, with a setting that only this one knows', () => {
  it('says in the plan that no Talos has accepted it', async () => {
    const site = await Scenario.start({ nodes: ['w1', 'w2'] });
    site.file.edit(/b: \{ talos: v1.13.0/, 'b: { talos: v1.14.8');
    site.file.edit(
      '  prox-ops:talos:\n',
      '$&    patches: { cluster: [{ machine: { features: { selfRepair: true } } }] }\n',
    );
    // The simulated nodes cannot skip Talos 1.13, so the run ends with its plan.
    await site.expect(2, site.change());
    assert.match(site.story, /No Talos has accepted machine\.features\.selfRepair for w1 and w2/);
  });
});
