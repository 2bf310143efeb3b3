import assert from 'node:assert/strict';
import { planText, valuesText } from '../../../driver/show/planView';
import { Scenario } from '../../simulation/scenario';
import type { Run } from '../../simulation/site';
import { type RollCall, rollWith } from '../../simulation/flags';

describe('what a rollout says about a new setting', () => {
  let site: Scenario;
  beforeEach(async () => {
    site = await Scenario.start({ nodes: [], method: 'history' });
    site.file.edit('w1: {', "w1: { patches: [{ machine: { sysctls: { vm.swappiness: '17' } } }],");
  });

  function start(more: RollCall): Run {
    return site.run('laptop', 'roll', async (run) => `exit code ${await rollWith(run, more)}`);
  }

  it('has both values before the first change', async () => {
    const shown: string[] = [];
    await site.expect(0, start({ confirm: async (plan) => shown.push(planText(plan), valuesText(plan)) > 0 }));
    assert.equal(shown.length, 2);
    for (const text of shown) assert.match(text, /vm\.swappiness: \(none\) -> .?17/);
  });

  it('is not "done" if the machine lacks the setting at the end', async () => {
    const own = site.world.settings.of(site.world.machines.of('w1'))!;
    const before = { ...own };
    await site.expect(1, start({ afterLastUpdate: async () => void Object.assign(own, before) }));
    assert.match(site.message, /not in effect.*\n {2}w1: machine\.sysctls\.vm\.swappiness/);
  });
});
