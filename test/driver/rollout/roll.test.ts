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
    assert.match(site.message, /only finished w1,/);
    assert.match(site.message, /possibly because of w1:\nThe command is blocked by .*\n {2}✗ /);
    assert.doesNotMatch(site.message, /Nothing was changed/);
    assert.deepEqual([site.outcomeOf('w1'), site.outcomeOf('w3')], ['finished', undefined]);
  });

  it('plans a third time if it is unattended, and changes the other node', async () => {
    const site = await interrupted();
    const flags = { unattended: true };
    await site.expect(0, site.roll('laptop', flags));
    assert.match(site.story, /this run only finishes w1/);
    assert.equal(site.outcomeOf('w3'), 'replaced');
    assert.equal(site.events.filter(({ type }) => type === 'run.finished').length, 1);
  });

  it('does not give that node a second new VM in the third plan, if --replace had asked for one', async () => {
    const kill: Event = { step: 'delete VM w1', request: 1, fault: { kind: 'kill', who: 'both' } };
    const site = await Scenario.start({ nodes: ['w1', 'w3'], longhorn: true }, kill);
    await site.expect('killed', site.roll('laptop', { replace: ['w1'] }));
    await site.expect(0, site.roll('laptop', { unattended: true }));
    assert.match(site.story, /this run only finishes w1/);
    assert.deepEqual([site.story.match(/deletes VM \d+ \(w1\)/g)?.length, site.outcomeOf('w3')], [1, 'replaced']);
  });
});

describe('a roll with --parallel', () => {
  for (const [method, outcome] of [
    ['upgrade', 'upgraded'],
    ['restart', 'restarted'],
  ] as const)
    it(`changes workers that keep their VMs one by one (${method})`, async () => {
      const nodes = ['w1', 'w4'];
      const site = await Scenario.start({ nodes, method, parallel: 2, keepsDisks: true });
      const vms = () => nodes.map((node) => site.world.machines.of(node)?.generation);
      const before = vms();
      await site.expect(0, site.roll());
      assert.deepEqual([vms(), nodes.map((node) => site.outcomeOf(node))], [before, [outcome, outcome]], site.story);
      assert.ok(site.events.every(({ type }) => type !== 'batch.started'));
    });
});
