import assert from 'node:assert/strict';
import { product } from './product';
import { Scenario } from './scenario';
import { type RollCall, rollWith } from './flags';

const { planText } = product('build/driver/show/planView');

describe('the plan after a killed replacement', () => {
  const STEPS = { 'deleting w1-drain': true, 'creating w1-vm': false, 'creating w1-gate': false };
  for (const [step, hasOldVm] of Object.entries(STEPS))
    it(`announces ${hasOldVm ? 'the' : 'no'} deletion of the VM after a kill while ${step}`, async () => {
      const kill = { step, request: 1, fault: { kind: 'kill', who: 'both' } } as const;
      const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true }, kill);
      await site.expect('killed', site.change());
      let text = '';
      const declined = site.run('laptop', 'roll', async (options) => {
        const confirm: RollCall['confirm'] = (plan) => {
          text = planText(plan);
          return Promise.resolve(false);
        };
        return `exit code ${await rollWith(options, { nodes: ['w1'], confirm })}`;
      });
      // A declined run leaves Flux as the killed one has.
      assert.equal(await site.world.clock.run(declined.result, 3_600_000), 'exit code 130', site.message);
      assert.equal(text.includes('The VM of w1 will be deleted'), hasOldVm, text);
    });
});
