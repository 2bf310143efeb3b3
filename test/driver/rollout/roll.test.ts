import assert from 'node:assert/strict';
import type { Event } from '../../simulation/faults';
import { Scenario } from '../../simulation/scenario';

describe('a roll whose node in progress blocks another node', () => {
  async function interrupted(): Promise<Scenario> {
    const kill: Event = { step: 'creating w1-turn', request: 1, fault: { kind: 'kill', who: 'both' } };
    const site = await Scenario.start({ nodes: ['w1', 'w3'], longhorn: true }, kill);
    await site.expect('killed', site.roll());
    return site;
  }

  it('finishes that node with a separate plan, and then stops', async () => {
    const site = await interrupted();
    await site.expect(2, site.roll());
    assert.match(site.message, /^This run has only finished w1, because other nodes were blocked/);
    assert.deepEqual([site.outcomeOf('w1'), site.outcomeOf('w3')], ['finished', undefined]);
  });

  it('plans a third time if it is unattended, and changes the other node', async () => {
    const site = await interrupted();
    const flags = { unattended: true, replace: [] };
    await site.expect(0, site.roll('laptop', flags));
    assert.match(site.story, /this run only finishes w1/);
    assert.equal(site.outcomeOf('w3'), 'replaced');
    assert.equal(site.events.filter(({ type }) => type === 'run.finished').length, 1);
  });
});
