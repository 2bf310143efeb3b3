import assert from 'node:assert/strict';
import type { NodeQuestion } from '../../driver/rollout/common/request';
import type { Event } from './faults';
import { Scenario } from './scenario';

const NODES = ['w1', 'w2'];

/** Notes each question, and what was wrong with the cluster then. */
function asking(site: Scenario, refused?: string) {
  const asked: string[] = [];
  const whyNotNode: NodeQuestion = ({ name }, { index, of }) => {
    const out = site.unhealthy().filter((problem) => /cordoned|lease/.test(problem));
    asked.push([`${name} ${index}/${of}`, ...out].join(', '));
    return Promise.resolve(name === refused ? 'the shop is busy' : undefined);
  };
  return { asked, whyNotNode };
}

describe('the question of a script before each node', () => {
  for (const method of [undefined, 'upgrade'] as const)
    it(`stops the method ${method ?? 'replace'} between two nodes, and the next run continues`, async () => {
      const site = await Scenario.start({ nodes: NODES, keepsDisks: true, ...(method && { method }) });
      const { asked, whyNotNode } = asking(site, 'w2');
      await site.expect(130, site.roll('laptop', { whyNotNode }));
      assert.deepEqual(asked, ['w1 0/2', 'w2 1/2']);
      assert.deepEqual([site.outcomeOf('w1'), site.phasesOf('w2')], [method ? 'upgraded' : 'replaced', []]);
      await site.assertRecovers();
    });

  it('is asked for all workers of a batch before the first one leaves', async () => {
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true, parallel: 2 });
    const { asked, whyNotNode } = asking(site);
    await site.expect(0, site.roll('laptop', { whyNotNode }));
    assert.deepEqual(asked, ['w1 0/2', 'w2 1/2']);
  });

  it('is not asked for a node that a killed run has left out of service', async () => {
    const kill: Event = { step: 'creating w1-gate', request: 1, fault: { kind: 'kill', who: 'both' } };
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true }, kill);
    await site.expect('killed', site.change());
    const { asked, whyNotNode } = asking(site, 'w1');
    await site.expect(0, site.roll('laptop', { whyNotNode, isScript: true }));
    assert.deepEqual(asked, ['w2 0/1']);
  });
});

describe('the question of a script after each node', () => {
  for (const method of [undefined, 'upgrade'] as const)
    it(`stops the method ${method ?? 'replace'} after the last node, which can then be rolled back`, async () => {
      const site = await Scenario.start({ nodes: NODES, keepsDisks: true, ...(method && { method }) });
      const { asked, whyNotNode } = asking(site, 'w2');
      await site.expect(130, site.roll('laptop', { whyStopAfterNode: whyNotNode }));
      assert.deepEqual(asked, ['w1 0/2', 'w2 1/2']);
      assert.match(site.message, /^The run stopped after w2, because the shop is busy/);
      await site.expect(0, site.rollback('w2'));
      assert.deepEqual([site.outcomeOf('w1'), site.outcomeOf('w2')], [method ? 'upgraded' : 'replaced', 'rolled back']);
    });

  it('leaves the next node alone, and advises to continue with that one', async () => {
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true });
    await site.expect(130, site.roll('laptop', { whyStopAfterNode: asking(site, 'w1').whyNotNode }));
    assert.deepEqual(site.phasesOf('w2'), []);
    assert.match(site.message, /To continue: npx prox-ops roll --nodes w2$/);
    await site.assertRecovers();
  });

  it('is asked for all workers of a batch once the last one is back', async () => {
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true, parallel: 2 });
    const { asked, whyNotNode } = asking(site);
    await site.expect(0, site.roll('laptop', { whyStopAfterNode: whyNotNode }));
    assert.deepEqual(asked, ['w1 0/2', 'w2 1/2']);
  });
});
